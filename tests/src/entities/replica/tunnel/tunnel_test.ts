import { assert, assertEquals, assertRejects } from "@std/assert";
import {
  GONE_MS,
  NOTIFIED_POLL_MS,
  PACKET_LIFE_MS,
  POLL_MS,
  WINDOW_BYTES,
} from "../../../../../src/entities/replica/limits.ts";
import { Tunnel } from "../../../../../src/entities/replica/tunnel/tunnel.ts";
import { setLogger } from "../../../../../mod.ts";
import type { Connection } from "../../../../../remote/mod.ts";
import { StoreError } from "../../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../../src/testing/manual_clock.ts";
import { recordLog } from "../../../../support/recorded_log.ts";
import { MemoryPacketTable, type StoredRow } from "../memory_packet_table.ts";

type Ends = readonly [client: Connection, server: Connection];

/** The tunnels of the replicas "a" and "b". */
class Pair extends AsyncDisposableStack {
  readonly clock = new ManualClock();
  readonly table = new MemoryPacketTable();
  readonly a = this.#start("a");
  readonly b = this.#start("b");

  async connect(): Promise<Ends> {
    this.b.expect(["a"]);
    return await Promise.all([this.a.connect("b"), new Promise<Connection>((take) => this.b.onConnection = take)]);
  }

  /** How many statements "a" sends within `ms`. */
  async statementsIn(ms: number): Promise<number> {
    await this.clock.settle();
    this.table.statements.length = 0;
    await this.clock.advance(ms);
    return this.table.statements.filter((self) => self === "a").length;
  }

  #start(self: string): Tunnel {
    const { clock, table } = this;
    return this.use(new Tunnel({ self, table, clock, subscribe: ({ notified }) => table.subscribe(self, notified) }));
  }
}

function test(name: string, act: (pair: Pair) => Promise<void>): void {
  Deno.test(name, { permissions: "none" }, async () => {
    await using pair = new Pair();
    await act(pair);
  });
}

async function assertCarries([client, server]: Ends): Promise<void> {
  await client.write(Uint8Array.of(1, 2));
  await server.write((await server.read())!);
  assertEquals(await client.read(), Uint8Array.of(1, 2));
}

const DAMAGES: Record<string, (row: StoredRow) => Partial<StoredRow>> = {
  "an empty body": () => ({ body: "" }),
  "a changed byte": ({ body }) => ({ body: body.replace(/....$/, "AAAA") }),
  "a huge number": () => ({ number: "9223372036854775807" }),
};

for (const [what, damage] of Object.entries(DAMAGES)) {
  test(`A tunnel row with ${what} closes its connection, and no other`, async (pair) => {
    const [[client, server], other] = [await pair.connect(), await pair.connect()];
    pair.table.replaceNext = (row) => [{ ...row, ...damage(row) }];
    await client.write(Uint8Array.of(1, 2, 3));
    await assertRejects(() => server.read(), Error, "a packet is damaged");
    await assertRejects(() => client.read(), Error, "the other end has reset it");
    await assertCarries(other);
    await pair.clock.advance(NOTIFIED_POLL_MS);
    assertEquals(pair.table.rows, []);
  });
}

test("A tunnel read fails after a lost packet instead of returning later data", async (pair) => {
  const [[client, server], other] = [await pair.connect(), await pair.connect()];
  pair.table.replaceNext = () => [];
  await client.write(Uint8Array.of(1));
  await pair.clock.settle();
  await client.write(Uint8Array.of(2));
  await assertRejects(() => server.read(), Error, "a packet was lost");
  await assertCarries(other);
});

test("A tunnel row duplicated by a retried statement is read only once", async (pair) => {
  const ends = await pair.connect();
  const copies: StoredRow[] = [];
  pair.table.replaceNext = (row) => (copies.push(row), [row]);
  await assertCarries(ends);
  pair.table.rows.push(...copies);
  await assertCarries(ends);
});

test("A tunnel writer gets a reset if the peer's close packet was lost", async (pair) => {
  const [client, server] = await pair.connect();
  pair.table.replaceNext = () => [];
  server.close();
  await pair.clock.settle();
  await client.write(Uint8Array.of(1));
  await assertRejects(() => client.read(), Error, "the other end has reset it");
});

for (const [what, stalled] of [["the reader is frozen", "b"], ["the database is down", "ab"]] as const) {
  test(`While ${what}, a tunnel writer blocks after one window, and all data arrives later`, async (pair) => {
    const [client, server] = await pair.connect();
    const back = Promise.withResolvers<void>();
    pair.table.before = (self) => stalled.includes(self) && back.promise;
    const bytes = { written: 0, read: 0 };
    const writing = async () => {
      for (; bytes.written < 3 * WINDOW_BYTES; bytes.written += 4_096) await client.write(new Uint8Array(4_096));
      client.close();
    };
    const reading = async () => {
      for (let chunk; (chunk = await server.read()) !== undefined;) bytes.read += chunk.length;
    };
    const done = Promise.all([writing(), reading()]);
    await pair.clock.advance(10_000);
    assertEquals(bytes, { written: WINDOW_BYTES, read: 0 });
    back.resolve();
    await done;
    assertEquals(bytes.read, 3 * WINDOW_BYTES);
  });
}

for (const [reason, codes] of [["unreachable", []], ["damaged", ["replica-unreachable"]]] as const) {
  test(`Tunnel statements that fail as "${reason}" break only the connections whose packets they carried`, async (pair) => {
    const logged: string[] = [];
    setLogger(({ code }) => logged.push(code));
    pair.defer(() => setLogger(undefined));
    const [[client], other] = [await pair.connect(), await pair.connect()];
    pair.table.before = (self) => self === "a" && Promise.reject(new StoreError(reason, "No table"));
    await client.write(Uint8Array.of(1));
    await assertRejects(() => client.read(), Error, "No table");
    assert(await pair.statementsIn(5_000) <= 20);
    pair.table.before = () => {};
    await Promise.all([assertCarries(other), pair.clock.advance(1_000)]);
    assertEquals(logged, [...codes]);
  });
}

test("The tunnel falls back to polling after a missed notification, until notifications resume", async (pair) => {
  const ends = await pair.connect();
  assertEquals(await pair.statementsIn(5_000), 5_000 / NOTIFIED_POLL_MS);
  const notified = pair.table.listeners.get("a")!;
  pair.table.listeners.delete("a");
  await Promise.all([assertCarries(ends), pair.clock.advance(NOTIFIED_POLL_MS)]);
  assertEquals(await pair.statementsIn(5_000), 5_000 / POLL_MS.max);
  await pair.table.subscribe("a", notified);
  assertEquals(await pair.statementsIn(5_000), 5_000 / NOTIFIED_POLL_MS);
});

test("Without notifications, only a busy connection is polled more often", async (pair) => {
  pair.table.subscribe = () => Promise.resolve();
  const [[client]] = await Promise.all([pair.connect(), pair.clock.advance(5_000)]);
  await client.write(Uint8Array.of(1));
  assertEquals(await pair.statementsIn(POLL_MS.max), 1);
  await client.write(Uint8Array.of(2));
  assertEquals(await pair.statementsIn(POLL_MS.max), 12);
});

test("The tunnel purges old rows periodically and retries a failed subscription", async (pair) => {
  let attempts = 0;
  pair.table.subscribe = () => ++attempts === 1 ? Promise.reject(new Error("Too many clients")) : Promise.resolve();
  pair.a.expect(["b"]);
  await pair.clock.advance(2 * PACKET_LIFE_MS + 1_000);
  assertEquals([pair.table.sweeps, attempts], [3, 2]);
});

test("The tunnel delivers a replica's final packets after its lease has ended", async (pair) => {
  const [client, server] = await pair.connect();
  pair.b.expect([]);
  await client.write(Uint8Array.of(7));
  await pair.a[Symbol.asyncDispose]();
  assertEquals([await server.read(), await server.read()], [Uint8Array.of(7), undefined]);
  await pair.statementsIn(5_000);
  assertEquals(pair.table.statements, []);
});

test("An attempt to connect to a silent replica ends with its signal, and leaves nothing running", async (pair) => {
  const stop = new AbortController();
  const connecting = pair.a.connect("gone", stop.signal);
  await pair.clock.advance(3_000);
  stop.abort(new Error("enough"));
  await assertRejects(() => connecting, Error, "enough");
  assertEquals(await pair.statementsIn(5_000), 0);
});

test("The connections of a replica without a lease are reset once it is silent too", async (pair) => {
  const ends = await pair.connect();
  for (let beats = 0; beats < 4; beats++) {
    pair.b.expect([]);
    await assertCarries(ends);
    await pair.clock.advance(GONE_MS);
  }
  pair.b.expect([]);
  await pair.clock.advance(GONE_MS);
  pair.b.expect([]);
  await assertRejects(() => ends[1].read(), Error, "that replica has gone");
});

test("A tunnel whose statements fail again after a minute is logged again", async (pair) => {
  using log = recordLog();
  await pair.connect();
  for (let incident = 0; incident < 2; incident++) {
    pair.table.before = (self) => self === "a" && Promise.reject(new StoreError("damaged", "No table"));
    await pair.clock.advance(3_000);
    pair.table.before = () => {};
    await pair.clock.advance(61_000);
  }
  const firstLines = log.records.filter(({ repeats }) => repeats === undefined);
  assertEquals(firstLines.map(({ code }) => code), ["replica-unreachable", "replica-unreachable"]);
});
