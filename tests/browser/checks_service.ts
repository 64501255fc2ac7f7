/**
 * A copy of `examples/service/` on Deno and on Node.js: its live page, and its owner's access.
 * @module
 */

import { fileURLToPath } from "node:url";
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ROOT } from "../../.tools/lint/source_tree.ts";
import { DENO, NODE, Project } from "../runtimes/project.ts";
import { bundle } from "./bundle.ts";
import type { Check } from "./check.ts";

const SETUPS = [
  {
    runtime: DENO,
    install: 'deno link "$SOURCE"',
    main: "--quiet --allow-env main.ts",
    cinema: "deno task --quiet cinema",
  },
  {
    runtime: NODE,
    install: `here=$PWD; (cd "$SOURCE" && deno task pack "$here/cinema.tgz")
      npm init --yes --init-type=module && npm install ./cinema.tgz ws@8.23.4`,
    main: "main.ts",
    cinema: "npx --no-install cinema",
  },
];

const TYPED_PAGE = `import { connect } from "@cinema/cinema/client";
  const wallet = connect("/live", () => "").at("wallet", "ada");
  for await (const cents of wallet.live({ type: "balance" })) document.body.append("Typed: " + cents);`;

export const SERVICE_CHECKS: readonly Check[] = SETUPS.map(({ runtime, install, main, cinema }) => ({
  name: `service: on ${runtime.name}, the page follows a wallet through a kill, and only the owner lists and repairs`,
  async run({ page }) {
    const project = await Project.create(runtime);
    Object.assign(project.env, { SOURCE: fileURLToPath(ROOT), PORT: "0" });
    await project.sh(`cp -R "$SOURCE/examples/service/." .\n${install}`);
    const tab = await page.context().newPage();
    const token = crypto.randomUUID();
    let url: string;
    const put = async (path: string, body?: object) =>
      await (await fetch(url + path, { method: "PUT", body: JSON.stringify(body ?? {}) })).text();
    const command = (line: string, secret: string = token) =>
      project.sh(`CINEMA_SERVICE=${url}/owner/ CINEMA_TOKEN=${secret} ${cinema} ${line}`);
    {
      await using first = await project.start(main);
      url = JSON.parse(first.line).url;
      await tab.goto(url);
      await tab.getByText("no such wallet").waitFor();
      await put("/wallets/ada");
      await tab.getByText("0 cents").waitFor();
      await put("/wallets/ada/deposits/first", { cents: 5 });
      await tab.getByText("5 cents").waitFor();
      await assertRejects(() => command("list transfer"), Error, "OWNER_TOKEN");
    }
    await tab.getByText("Trying again").waitFor();
    const scraper = crypto.randomUUID();
    Object.assign(project.env, { PORT: new URL(url).port, ORIGIN: url, OWNER_TOKEN: token, OBSERVER_TOKEN: scraper });
    await using _second = await project.start(main);
    await put("/wallets/ada/deposits/second", { cents: 2 });
    await tab.getByText("7 cents").waitFor();
    await tab.addScriptTag({ type: "module", content: await bundle(TYPED_PAGE) });
    await tab.getByText("Typed: 7").waitFor();

    await put("/transfers/rent", { from: "ada", to: "bob", cents: 3, delayMs: 3_600_000 });
    await assertRejects(() => command("cancel transfer rent", scraper), Error, "token");
    assertMatch(await command("list transfer"), /^rent +running/m);
    await command("cancel transfer rent --wait");
    assertEquals((await (await fetch(`${url}/transfers/rent`)).json()).status, "undone");
    await tab.goto(`${url}/owner/?token=${token}`);
    await tab.locator("#connection-text", { hasText: "Live" }).waitFor();
  },
}));
