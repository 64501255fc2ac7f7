import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { chromium } from "playwright-core";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";
import { freePort, PostgresServer } from "../../.tools/postgres/server.ts";
import { chromiumArgs, findChromium } from "../../tests/browser/chromium.ts";
import { Program } from "../../tests/support/program.ts";

async function until(isTrue: () => boolean): Promise<void> {
  for (const signal = AbortSignal.timeout(90_000); !isTrue();) await delay(50, { signal });
}

Deno.test("no edit is lost or doubled when replicas are killed", async (t) => {
  await using database = await PostgresServer.start();
  await using stack = new AsyncDisposableStack();
  const ports = [freePort(), freePort()];
  const replicas: Program[] = [];

  async function restart(index: number): Promise<void> {
    await replicas[index]?.[Symbol.asyncDispose](); // SIGKILL
    const replica = new Program({ cwd: import.meta.dirname! }, "-A", "main.ts", `${ports[index]}`, database.url);
    await (replicas[index] = stack.use(replica)).until("Open http://");
  }

  function connect(port: number): { readonly text: Y.Text } & Disposable {
    const doc = new Y.Doc();
    const provider = new WebsocketProvider(`ws://127.0.0.1:${port}/documents`, "test", doc, { disableBc: true });
    return { text: doc.getText(), [Symbol.dispose]: () => (provider.destroy(), doc.destroy()) };
  }

  await Promise.all([restart(0), restart(1)]);
  let whole = "";

  await t.step("two clients type through a kill of each replica, and paste more than can be published", async () => {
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

  await t.step("the store alone has the whole text", async () => {
    await Promise.all([restart(0), restart(1)]);
    using reader = connect(ports[0]);
    await until(() => reader.text.length > 0);
    assertEquals(reader.text.toString(), whole);
  });

  await t.step("pages in Chromium share their text and cursors, through a kill", async () => {
    await using browser = await chromium.launch({ executablePath: await findChromium(), args: chromiumArgs() });
    const [ada, bob] = [await browser.newPage(), await browser.newPage()];
    await ada.goto(`http://127.0.0.1:${ports[0]}/?name=Ada`);
    await bob.goto(`http://127.0.0.1:${ports[1]}/?name=Bob`);
    await ada.locator(".cm-content").pressSequentially("Hello");
    await bob.locator(".cm-content", { hasText: /Hello.*Ada/ }).waitFor();
    await Promise.all([restart(0), ada.keyboard.type("\nworld")]);
    await bob.locator(".cm-line:nth-child(2)", { hasText: "world" }).waitFor({ timeout: 90_000 });
  });
});
