import assert from "node:assert/strict";
import process from "node:process";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";
import { Server, until } from "./testing.ts";

const CLIENTS = 30;
process.setMaxListeners(2 * CLIENTS); // each client listens for the exit

Deno.test("a cursor move costs one frame for each client, and a cursor is removed when its socket closes", async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }));
  const server = stack.use(new Server(`${folder}/editor.db`));
  await server.restart();
  const clients = Array.from({ length: CLIENTS }, (_, user) => {
    const doc = new Y.Doc();
    const client = new WebsocketProvider(`ws://127.0.0.1:${server.port}/documents`, "test", doc, { disableBc: true });
    client.awareness.setLocalState(user === 0 ? null : { user });
    return stack.adopt(client, () => (client.destroy(), doc.destroy()));
  });
  /** When everybody has an edit of everybody, all earlier frames have arrived. */
  async function settle(): Promise<void> {
    const length = clients[0].doc.getText().length + clients.length;
    for (const { doc } of clients) doc.getText().insert(0, "x");
    await until(() => clients.every(({ doc }) => doc.getText().length === length));
  }
  const allSee = (count: number) => clients.every(({ awareness }) => awareness.getStates().size === count);
  await until(() => allSee(CLIENTS - 1));
  await settle().then(settle);

  let frames = 0;
  for (const { ws } of clients) {
    ws!.addEventListener("message", ({ data }) => frames += Number(new TextDecoder().decode(data).includes("moved")));
  }
  clients[1].awareness.setLocalStateField("cursor", "moved");
  await settle().then(settle);
  assert.equal(frames, CLIENTS);

  // As in a reload, they say no goodbye. The first has only watched.
  for (const client of [clients.shift()!, clients.pop()!]) {
    client.shouldConnect = false;
    client.ws!.close();
  }
  await until(() => allSee(CLIENTS - 2), 10_000);
});
