/**
 * Crowds of clients that fill a server of the worker. The server has a small budget, so that they need little memory.
 * @module
 */

import { ask, type MessagesOf, tell } from "@cinema/cinema";
import { type RemoteAddr, RemoteClient } from "@cinema/cinema/remote";
import { delay } from "@std/async";
import type { Conditions } from "./conditions.ts";
import { numberedChunks, type Service, Services } from "./service.ts";
import { Direction, SlowProxy } from "./slow_proxy.ts";

/** Connects one more client, whose own link has the given bandwidth. */
type Connect = (megabitsPerSecond?: number) => Promise<RemoteAddr<MessagesOf<Service>>>;

/** Long enough for the server to check several times whether it is in a deadlock. */
const OVERLOAD_MS = 100_000;

/** Twenty clients with an open stream send far more than the server handles. No stream may fail. */
async function overload(connect: Connect): Promise<void> {
  const actors = await Promise.all(Array.from({ length: 20 }, () => connect()));
  const streams = await Promise.all(actors.map((actor) => ask(actor).sizes({ stream: new ReadableStream() })));
  const work = { ms: 7_000, padding: "x".repeat(270_000) };
  const sends = actors.flatMap((actor) => Array.from({ length: 6 }, () => tell(actor).wait(work)));
  await Promise.race([delay(OVERLOAD_MS), Promise.all([...sends, ...streams.map((one) => Array.fromAsync(one))])]);
}

/** Two clients upload one large chunk each for half a minute. Twelve fast ones start later, and must finish first. */
async function slowUploads(connect: Connect): Promise<void> {
  async function upload(megabitsPerSecond: number): Promise<void> {
    const stream = numberedChunks({ chunks: 1, chunkBytes: 1e6 });
    const sizes = await Array.fromAsync(await ask(await connect(megabitsPerSecond)).sizes({ stream }));
    if (sizes.join() !== "1000000") throw new Error("an upload arrived changed");
  }
  const slow = [upload(0.25), upload(0.25)];
  const fast = delay(5_000).then(() => Promise.all(Array.from({ length: 12 }, () => upload(20))));
  const first = await Promise.race([...slow, fast.then(() => "fast")]);
  await Promise.all([...slow, fast]);
  if (first !== "fast") throw new Error("the fast uploads waited for a slow one");
}

/** Runs the crowd of `conditions` against the server at `port`, and rejects if one of its clients is harmed. */
export async function playCrowd(conditions: Conditions, port: number): Promise<void> {
  using proxies = new DisposableStack();
  const clients: RemoteClient[] = [];
  const connect: Connect = async (megabitsPerSecond = Infinity) => {
    const link = { ...conditions, megabitsPerSecond };
    const proxy = proxies.use(new SlowProxy(new Direction(link), new Direction(link)));
    proxy.target.resolve(port);
    const client = await RemoteClient.connect(proxy.addr);
    clients.push(client);
    return client.remoteAddr("crowded", Services);
  };
  try {
    await (conditions.crowd === "overload" ? overload(connect) : slowUploads(connect));
  } finally {
    await Promise.all(clients.map((client) => client.close({ timeout: 0 })));
  }
}
