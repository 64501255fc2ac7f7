import assert from "node:assert/strict";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";
import { launchBrowser, Server, until } from "./testing.ts";

/** Replicas need PostgreSQL: `deno task test postgres://localhost/test`. */
const [database] = Deno.args;

Deno.test("no edit is lost or doubled when replicas are killed", { ignore: !database }, async (t) => {
  await using stack = new AsyncDisposableStack();
  const replicas = [stack.use(new Server(database)), stack.use(new Server(database))];
  const ports = replicas.map(({ port }) => port);
  const restart = (index: number) => replicas[index].restart();
  const key = crypto.randomUUID();

  function connect(port: number): { readonly text: Y.Text } & Disposable {
    const doc = new Y.Doc();
    const provider = new WebsocketProvider(`ws://127.0.0.1:${port}/documents`, key, doc, { disableBc: true });
    return { text: doc.getText(), [Symbol.dispose]: () => (provider.destroy(), doc.destroy()) };
  }

  await Promise.all([restart(0), restart(1)]);
  let whole = "";

  await t.step("two clients stay in sync across replica kills and a paste above the publish limit", async () => {
    using ada = connect(ports[0]);
    using bob = connect(ports[1]);
    let typed = 0;
    {
      const typing = setInterval(() => [ada, bob][typed++ % 2].text.insert(0, `${typed % 10}`), 20);
      using _ = { [Symbol.dispose]: () => clearInterval(typing) };
      for (const index of [0, 1]) {
        const goal = typed + 210;
        await until(() => Math.min(ada.text.length, bob.text.length) > goal);
        await restart(index);
      }
    }
    await until(() => ada.text.length === typed && bob.text.length === typed);
    ada.text.insert(0, "x".repeat(3_000_000));
    whole = ada.text.toString();
    await until(() => bob.text.toString() === whole);
  });

  await t.step("the document is restored from the store after all replicas restart", async () => {
    await Promise.all([restart(0), restart(1)]);
    using reader = connect(ports[0]);
    await until(() => reader.text.length > 0);
    assert.deepEqual(reader.text.toString(), whole);
  });

  await t.step("pages in Chromium share their text and cursors across a server kill", async () => {
    await using browser = await launchBrowser();
    const ada = await browser.newPage();
    const bob = await browser.newPage();
    await ada.goto(`http://127.0.0.1:${ports[0]}/?document=${key}-pages&name=Ada`);
    await bob.goto(`http://127.0.0.1:${ports[1]}/?document=${key}-pages&name=Bob`);
    await ada.locator(".cm-content").pressSequentially("Hello");
    await bob.locator(".cm-content", { hasText: /Hello.*Ada/ }).waitFor();
    await Promise.all([restart(0), ada.keyboard.type("\nworld")]);
    await bob.locator(".cm-line:nth-child(2)", { hasText: "world" }).waitFor({ timeout: 90_000 });
  });
});
