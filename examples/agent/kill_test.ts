import assert from "node:assert/strict";
import { launchBrowser, Server } from "./testing.ts";

Deno.test("each tool runs once despite server kills, and none after a denial or a stop", async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }));
  const server = stack.use(new Server(`${folder}/agent.db`));
  const toolsRun = () => server.output.match(/(?<=Running )\w+/g) ?? [];

  await server.restart();
  await using browser = await launchBrowser();
  const page = await browser.newPage();
  const shows = (selector: string, hasText: string) => page.locator(selector, { hasText }).waitFor();
  async function askForRefund(): Promise<void> {
    await page.fill("input", "Where is it?");
    await page.press("input", "Enter");
    await shows("#approval", "refund");
  }

  await page.goto(`http://127.0.0.1:${server.port}/`);
  await askForRefund();
  await server.restart();
  await page.reload();
  await page.click("#approve");
  await shows("#text", "is refunded");
  await server.restart();
  await shows("#lines", "for you?");
  assert.deepEqual((await page.innerText("#lines")).match(/(?<=assistant: .*)(look|lost|refunded)/g), [
    "look",
    "lost",
    "refunded",
  ]);
  assert.deepEqual(toolsRun(), ["findOrder", "refund"]);

  await page.click("#clear");
  await askForRefund();
  await page.click("#deny");
  await shows("#lines", "not approved");
  await askForRefund();
  await page.click("#stop");
  await shows("#problem", "cancelled");
  assert.deepEqual(toolsRun().slice(2), ["findOrder", "findOrder"]);
});
