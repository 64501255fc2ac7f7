/**
 * The long form of `typists.ts`: `deno task soak web`. It needs Chromium and PostgreSQL.
 * With `--slow`, the links of the tabs are slow. With `--http`, they use no WebSocket.
 * @module
 */

import { chromium } from "playwright-core";
import { whyNoServer } from "../../../.tools/postgres/binaries.ts";
import { chromiumArgs, findChromium } from "../chromium.ts";
import { typeThroughFaults } from "./typists.ts";

const executablePath = await findChromium();
const why = executablePath === undefined ? "there is no Chromium here" : whyNoServer();
if (why !== undefined) throw new Error(`Cannot run the tabs: ${why}`);

const browser = await chromium.launch({ executablePath: executablePath!, args: chromiumArgs(), headless: true });
try {
  const options = { isSlow: Deno.args.includes("--slow"), isHttp: Deno.args.includes("--http") };
  console.log(await typeThroughFaults(browser, false, options));
} finally {
  await browser.close();
}
