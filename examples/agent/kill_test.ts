import { assertEquals } from "@std/assert";
import { chromium } from "playwright-core";
import { freePort } from "../../.tools/postgres/server.ts";
import { chromiumArgs, findChromium } from "../../tests/browser/chromium.ts";
import { Program } from "../../tests/support/program.ts";

Deno.test("each tool runs once through kills, and none after a denial or a stop", async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }));
  const port = `${freePort()}`;
  const servers: Program[] = [];
  const toolsRun = () => servers.flatMap(({ lines }) => lines.join().match(/(?<=Running )\w+/g) ?? []);

  async function restart(): Promise<void> {
    await servers.at(-1)?.[Symbol.asyncDispose](); // SIGKILL
    servers.push(stack.use(new Program({ cwd: import.meta.dirname! }, "-A", "main.ts", port, `${folder}/agent.db`)));
    await servers.at(-1)!.until("Open http://");
  }

  await restart();
  await using browser = await chromium.launch({ executablePath: await findChromium(), args: chromiumArgs() });
  const page = await browser.newPage();
  const shows = (selector: string, hasText: string) => page.locator(selector, { hasText }).waitFor();
  async function askForRefund(): Promise<void> {
    await page.fill("input", "Where is it?");
    await page.press("input", "Enter");
    await shows("#approval", "refund");
  }

  await page.goto(`http://127.0.0.1:${port}/`);
  await askForRefund();
  await restart();
  await page.reload();
  await page.click("#approve");
  await shows("#text", "is refunded");
  await restart();
  await shows("#lines", "for you?");
  assertEquals((await page.innerText("#lines")).match(/look|lost|refunded/g), ["look", "lost", "refunded"]);
  assertEquals(toolsRun(), ["findOrder", "refund"]);

  await page.click("#clear");
  await askForRefund();
  await page.click("#deny");
  await shows("#lines", "not approved");
  await askForRefund();
  await page.click("#stop");
  await shows("#problem", "cancelled");
  assertEquals(toolsRun().slice(2), ["findOrder", "findOrder"]);
});
