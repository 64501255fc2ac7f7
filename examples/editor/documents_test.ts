import { ask } from "@cinema/cinema";
import { Collection, DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";
import { Document, Documents } from "./documents.ts";
import { Server, until } from "./testing.ts";

/** Stores updates in the format of a document, but never compacts them. */
class Log extends DurableMethodActor<{ rows: number }> {
  readonly updates = new Collection<number, { bytes: Uint8Array; isLast: boolean }>(this, "updates");

  append({ update }: { update: Uint8Array }): void {
    for (let start = 0; start < update.length; start += 500_000) {
      const end = start + 500_000;
      this.updates.set(this.state.rows++, { bytes: update.slice(start, end), isLast: end >= update.length });
    }
  }
}
const Logs = entity<Log>("document");

/** Each paste replaces the previous one of 1 MB, and leaves a line behind, so the text depends on every update. */
function pastes(count: number): { updates: Uint8Array[]; text: Y.Text } {
  const doc = new Y.Doc();
  const text = doc.getText();
  const updates: Uint8Array[] = [];
  doc.on("update", (update) => updates.push(update));
  for (let n = 0; n < count; n++) {
    doc.transact(() => {
      if (n > 0) text.delete(0, 1_000_000);
      text.insert(0, `${"x".repeat(1_000_000)}Paste ${n}\n`);
    });
  }
  text.delete(0, 1_000_000);
  return { updates, text };
}

async function storeWith(updates: Uint8Array[]): Promise<{ path: string } & AsyncDisposable> {
  const folder = await Deno.makeTempDir();
  const path = `${folder}/editor.db`;
  await using entities = await Entities.open(path);
  entities.host(Logs, () => new Log({ rows: 0 }));
  for (const update of updates) await ask(entities.at(Logs, "notes")).append({ update });
  return { path, [Symbol.asyncDispose]: () => Deno.remove(folder, { recursive: true }) };
}

async function open(path: string): Promise<Entities> {
  const entities = await Entities.open(path);
  entities.host(Documents, () => new Document({ rows: 0 }));
  return entities;
}

Deno.test("a document loads in one turn after many large pastes", async () => {
  const { updates, text } = pastes(30);
  await using store = await storeWith([]);
  {
    await using entities = await open(store.path);
    for (const update of updates) await ask(entities.at(Documents, "notes")).edit({ update });
  }
  await using entities = await open(store.path);
  const doc = new Y.Doc();
  const stored = await ask(entities.at(Documents, "notes")).sync({ vector: Y.encodeStateVector(doc) });
  assert(stored !== null);
  Y.applyUpdate(doc, stored.update);
  assert.equal(doc.getText().toString(), text.toString());
});

Deno.test("a document with more rows than a turn may read opens whole, with an edit made while it loads", async () => {
  const { updates, text } = pastes(66);
  await using store = await storeWith(updates);
  {
    await using entities = await open(store.path);
    text.insert(0, "A late edit\n");
    await ask(entities.at(Documents, "notes")).edit({ update: updates.at(-1)! });
  }
  await using server = new Server(store.path);
  await server.restart();
  using stack = new DisposableStack();
  const doc = stack.adopt(new Y.Doc(), (doc) => doc.destroy());
  const provider = new WebsocketProvider(`ws://127.0.0.1:${server.port}/documents`, "notes", doc, { disableBc: true });
  stack.defer(() => provider.destroy());
  await until(() => provider.synced);
  assert.equal(doc.getText().toString(), text.toString());
  assert.doesNotMatch(server.output, /Closing/);
});

Deno.test("the editor's sockets", async (t) => {
  await using store = await storeWith([]);
  await using server = new Server(store.path);
  await server.restart();
  const host = `127.0.0.1:${server.port}`;

  async function statusFor(origin: string): Promise<number> {
    const key = btoa("0123456789abcdef");
    const headers = { origin, connection: "upgrade", upgrade: "websocket", "sec-websocket-key": key };
    const request = get(`http://${host}/documents/notes`, { headers });
    const [response, socket] = await Promise.race([once(request, "upgrade"), once(request, "response")]);
    (socket ?? response).destroy();
    return response.statusCode;
  }

  await t.step("its own page is accepted behind HTTPS, and that of another host is refused", async () => {
    assert.equal(await statusFor(`https://${host}`), 101);
    for (const origin of ["https://other.example", "http://127.0.0.1:1", "null"]) {
      assert.equal(await statusFor(origin), 403);
    }
  });

  await t.step("a damaged update closes its socket, and the log has the cause", async () => {
    const socket = new WebSocket(`ws://${host}/documents/notes`);
    socket.onopen = () => socket.send(Uint8Array.of(0, 2, 1, 255));
    await once(socket, "close");
    await until(() => /Closing.*\n/.test(server.output));
    assert.match(server.output, /Closing.*Unexpected end of array/);
  });
});
