import assert from "node:assert/strict";
import { launchBrowser, Server } from "./testing.ts";

/** Makes the server's model ask for the refunds of orders 1 to 4 at once. */
const FOUR_REFUNDS = `
  import { chunksOf, model } from "${import.meta.resolve("./model.ts")}";
  const [call, finish] = chunksOf("", "refund").slice(-2);
  const calls = ["1", "2", "3", "4"].map((order) => ({ ...call, toolCallId: order, input: JSON.stringify({ order }) }));
  const replies = [[...calls, finish], chunksOf("That is all.")];
  model.doStream = () => ({ stream: ReadableStream.from(replies.shift()) });
`;

Deno.test("neither a double click nor a repeated key approves the next refund", async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }));
  await Deno.writeTextFile(`${folder}/refunds.js`, FOUR_REFUNDS);
  const server = stack.use(new Server(`${folder}/agent.db`, [`--preload=${folder}/refunds.js`]));
  await server.restart();
  await using browser = await launchBrowser();
  const page = await browser.newPage();
  const asksFor = (order: string) => page.locator("#call", { hasText: order }).waitFor();
  await page.goto(`http://127.0.0.1:${server.port}/`);
  await page.press("input", "Enter");

  await page.click("#approve");
  await asksFor("2");
  await page.hover("#approve");
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await page.click("#deny");

  await asksFor("3");
  await page.press("#approve", "Enter");
  await asksFor("4");
  await page.keyboard.press("Enter");
  await page.click("#deny");

  await page.locator("#lines", { hasText: "That is all." }).waitFor();
  assert.equal(server.output.match(/Running refund/g)?.length, 2);
});

Deno.test("a user named Zoë double-clicks Send, and gets one answer and no error", async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }));
  const server = stack.use(new Server(`${folder}/agent.db`));
  await server.restart();
  await using browser = await launchBrowser();
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${server.port}/?name=Zoë`);
  await page.$eval("#problem", (problem) => {
    const keep = () => problem.dataset.seen = (problem.dataset.seen ?? "") + problem.textContent;
    new MutationObserver(keep).observe(problem, { childList: true });
  });
  await page.dblclick("#say button");

  await page.locator("#call", { hasText: "refund" }).waitFor();
  assert.equal(await page.getAttribute("#problem", "data-seen") ?? "", "");
  assert.equal((await page.innerText("#lines")).match(/^user:/gm)?.length, 1);
});
