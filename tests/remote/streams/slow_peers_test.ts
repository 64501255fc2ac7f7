// Streams beside a slow reader, a slow server, and slow senders.

import { assertEquals, assertLess, assertMatch } from "@std/assert";
import { ask, type ContextOf, MethodActor, replyStream } from "../../../mod.ts";
import { protocol, RemoteClient } from "../../../remote/mod.ts";
import { StreamBudget } from "../../../remote/streams/budget.ts";
import { StreamReceiver } from "../../../remote/streams/receiver.ts";
import { test } from "../../support/pure.ts";
import { drain, serve, type ServeOptions, Source } from "../stage.ts";
import "../../support/dirty_buffers.ts";

class Worker extends MethodActor {
  rowsMade = 0;
  upload = "pending";
  readonly time: { sleep(ms: number): Promise<void> };

  constructor(sleep: (ms: number) => Promise<void>) {
    super();
    this.time = { sleep };
  }
  rows(_: object, ctx: ContextOf<Worker>): ReadableStream<number> {
    return replyStream(ctx, () => Array(400).keys().map(() => this.rowsMade++));
  }
  work({ ms }: { ms: number; padding?: Uint8Array }): Promise<void> {
    return this.time.sleep(ms);
  }
  sizes({ file }: { file: ReadableStream<Uint8Array> }): ReadableStream<number> {
    return file.pipeThrough(new TransformStream({ transform: ({ length }, to) => to.enqueue(length) }));
  }
  async store({ file }: { file: ReadableStream<unknown> }): Promise<void> {
    this.upload = (await drain(file)).error?.message ?? "complete";
  }
}
const Workers = protocol(Worker, ["rows", "work", "sizes", "store"]);

async function open(options?: ServeOptions) {
  const actors: Worker[] = [];
  const served = await serve((sleep) => actors[0] ??= new Worker(sleep), Workers, options);
  async function connect(host: string, name = "main") {
    const client = await served.sim.start(host, (process) => RemoteClient.connect("server:7000", process));
    return client.remoteAddr(name, Workers);
  }
  const actor = actors[0]!;
  return { ...served, ...actor.time, actor, connect, addr: served.client.remoteAddr("main", Workers) };
}

test("a remote reader that takes one row a second keeps the actor from its idleTimeout", async () => {
  const { sim, addr, sleep } = await open({ spawn: { idleTimeout: 5_000 } });
  const rows = await sim.run(ask(addr).rows());
  assertEquals((await sim.run(Array.fromAsync(rows, () => sleep(1_000)), 500_000)).length, 400);
});

test("a slow reader gives credit once a second, and a paused reader gives none", async () => {
  const { sim, addr, actor } = await open();
  await sim.advance(5_000);
  const reader = (await sim.run(ask(addr).rows())).getReader();
  await sim.advance(100);
  const levels = new Set([actor.rowsMade]);
  for (let n = 0; n < 35; n++) {
    await reader.read();
    await sim.advance(100);
    levels.add(actor.rowsMade);
  }
  await sim.advance(60_000);
  levels.add(actor.rowsMade);
  assertEquals({ grants: levels.size - 1 }, { grants: 3 });
});

test("a slow reader gives no early credit to a sender that still has some", () => {
  let now = 0;
  let frames = 0;
  const options = { budget: new StreamBudget(1e6), firstCredit: 4_096, chunkBytesMax: 1e6, now: () => now };
  const receiver = new StreamReceiver({ append: () => frames++ } as never, { wantFlush() {}, counted() {} }, options);
  const stream = receiver.accept(1);
  receiver.receive(1, "value", new Uint8Array(10));
  now = 5_000;
  receiver.take(stream);
  assertEquals(frames, 1);
});

// With the larger size, incomplete frames pause the connections before any message has arrived.
for (const kilobytes of [270, 450]) {
  test(`a server under steady overload by messages of ${kilobytes} KB fails no stream`, async () => {
    const { sim, connect } = await open({ bind: { serverReceiveBytesMax: 1e6 }, spawn: { capacity: 1 } });
    const errors: unknown[] = [];
    const addrs = [];
    for (let n = 0; n < 20; n++) addrs.push(await connect(`client${n}`));
    for (const addr of addrs) {
      const sizes = await sim.run(ask(addr).sizes({ file: new ReadableStream() }));
      drain(sizes).then(({ error }) => errors.push(error));
    }
    const message = { type: "work", ms: 7_000, padding: new Uint8Array(1_000 * kilobytes) } as const;
    for (const addr of addrs) for (let n = 0; n < 6; n++) addr.doSend(message);
    await sim.advance(240_000);
    assertEquals(errors, []);
  });
}

test("a busy actor does not hide the deadlock of another actor's upload", async () => {
  const { sim, system, server, addr, actor, connect, sleep } = await open({
    bind: { serverReceiveBytesMax: 2e6, receiveBytesMax: 1e6 },
    spawn: { capacity: 1 },
  });
  server.register("busy", system.spawn(() => new Worker(sleep), { capacity: 1 }), Workers);
  const busy = await connect("other", "busy");
  const large = { type: "work", ms: 0, padding: new Uint8Array(1_500_000) } as const;
  await sim.run(busy.send(large));
  const senders = [];
  for (let n = 0; n < 10; n++) {
    senders.push(await connect(`client${n}`));
    sim.setBandwidth(1e8, [`client${n}`], ["server"]);
  }
  addr.doSend({ type: "store", file: new Source(() => sleep(5_000), 1).stream });
  await sim.advance(100);
  // Incomplete frames fill the server, which still reads small messages.
  for (const sender of senders) sender.doSend(large);
  await sim.advance(1_000);
  addr.doSend(large);
  for (let n = 0; n < 9; n++) {
    await sim.run(ask(busy).work({ ms: 100 }));
    await sim.advance(10_000);
  }
  assertMatch(actor.upload, /too full of waiting messages/);
});

test("two slow uploads of large chunks do not hold up fast ones in a full server", async () => {
  const { sim, connect } = await open({ bind: { serverReceiveBytesMax: 1e6 } });
  async function upload(addr: Awaited<ReturnType<typeof connect>>): Promise<number[]> {
    return await Array.fromAsync(await ask(addr).sizes({ file: ReadableStream.from([new Uint8Array(1e6)]) }));
  }
  const addrs = [];
  for (let n = 0; n < 8; n++) {
    addrs.push(await connect(`client${n}`));
    sim.setBandwidth(n < 2 ? 4e5 : 1e8, [`client${n}`], ["server"]);
  }
  const slow = Promise.all(addrs.slice(0, 2).map(upload));
  await sim.advance(2_000);
  const startedAt = sim.now;
  await sim.run(Promise.all(addrs.slice(2).map(upload)));
  assertLess(sim.now - startedAt, 5_000);
  assertEquals(await sim.run(slow), [[1e6], [1e6]]);
});
