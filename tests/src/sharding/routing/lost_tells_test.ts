// Each tell by key that reaches no mailbox is logged once by its sender's node. In virtual time.

import { assertEquals, assertLess, assertMatch, assertRejects } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { Actor, ActorSystem, type Message, type SendOptions } from "../../../../mod.ts";
import { Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { SHARD_BUFFER_LENGTH_MAX } from "../../../../src/sharding/limits.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";

interface Say extends Message {
  readonly type: "say";
}
const Rooms = entity<Say>("room");
const SAY: Say = { type: "say" };
const ENDS = ["timeout", "aborted"] as const;

/** The nodes "owner" and "sender". Both have `onUnobservedFailure`, so the log has only what bypasses it. */
class Chat implements Disposable {
  readonly sim = new Simulation();
  readonly #store = new MemoryStore({ shards: 1 });
  readonly #log = recordLog();
  /** The node of each tell that was reported to `onUnobservedFailure`. */
  readonly #reported: string[] = [];
  #handled = 0;
  owner!: Entities;
  sender!: Entities;

  /** Unless the room is unhosted, it has taken a first message, so that the sender knows its owner. */
  static async start(room: "quick" | "hung" | "unhosted"): Promise<Chat> {
    const chat = new Chat();
    chat.owner = await chat.#open("owner");
    chat.sender = await chat.#open("sender");
    if (room === "unhosted") return chat;
    chat.host(chat.owner, room);
    await chat.sim.run(chat.say(1));
    await chat.sim.advance(1_000);
    chat.#handled = 0;
    return chat;
  }

  host(entities: Entities, room: "quick" | "hung"): void {
    const count = (): number => this.#handled++;
    class Room extends Actor<Say> {
      async say(): Promise<void> {
        count();
        if (room === "hung") await new Promise(() => {});
      }
    }
    entities.hostInMemory(Rooms, () => new Room(), { capacity: 2 });
  }

  /** Moves the hung room to the sender, which hears of that late. Its next messages wait for the owner's drain. */
  async startSlowMove(): Promise<void> {
    this.sim.setDelay([200, 200], ["owner"], ["sender"]);
    this.owner.close();
    await this.sim.advance(10);
    // The sender must not host the room before its messages are on their way.
    this.sender.system.clock.schedule(1_000, () => this.host(this.sender, "quick"));
  }

  #open(name: string): Promise<Entities> {
    return this.sim.start(name, async (process) => {
      const system = new ActorSystem({
        ...process,
        onUnobservedFailure: ({ dropped }) => this.#reported.push(...Array(dropped?.count ?? 1).fill(name)),
      });
      const node = new ClusterNode(name, process.addr, process);
      await node.join(["owner:7000"]);
      return await Entities.open(system, { node, store: process.reach(this.#store) });
    });
  }

  get lines(): string[] {
    return this.#log.records.filter(({ code }) => code === "tells-dropped").map(({ message }) => message);
  }

  /** Sends tells, and returns their distinct results. */
  async say(count: number, options?: SendOptions): Promise<string[]> {
    const room = this.sender.at(Rooms, "lobby");
    return [...new Set(await Promise.all(Array.from({ length: count }, () => room.doSend(SAY, options))))];
  }

  /** Sends tells that must still be waiting when their timeout or signal ends them. */
  async sayUntil(end: typeof ENDS[number], count: number): Promise<void> {
    const stop = new AbortController();
    const results = this.say(count, end === "timeout" ? { timeout: 100 } : { signal: stop.signal });
    await this.sim.advance(100);
    stop.abort();
    assertEquals(await this.sim.run(results), [end]);
  }

  /** What has become of the tells after a while. */
  async outcome(): Promise<{ handled: number; logged: number; reported: string[] }> {
    await this.sim.advance(30_000);
    const drops = this.#log.records.filter(({ code }) => code === "tells-dropped");
    const logged = drops.reduce((sum, { repeats = 1 }) => sum + repeats, 0);
    return { handled: this.#handled, logged, reported: this.#reported };
  }

  [Symbol.dispose](): void {
    for (const host of this.sim.running) this.sim.crash(host);
    this.#log[Symbol.dispose]();
  }
}

const TEN_LOGGED = { handled: 0, logged: 10, reported: [] };
const ONE_LOGGED = { handled: 0, logged: 1, reported: [] };

for (const end of ENDS) {
  test(`a tell by key that ends as "${end}" while it waits for a host is logged`, async () => {
    using chat = await Chat.start("unhosted");
    await chat.sayUntil(end, 10);
    assertEquals(await chat.outcome(), TEN_LOGGED);
    assertMatch(chat.lines[0]!, end === "timeout" ? /\/room\/lobby .*"say".*No node hosts "room"/ : /signal/);
  });

  test(`a tell by key that ends as "${end}" while it waits for room on its connection is logged`, async () => {
    using chat = await Chat.start("hung");
    chat.say(400);
    await chat.sayUntil(end, 10);
    assertEquals(await chat.outcome(), TEN_LOGGED);
  });

  test(`a tell by key that ends as "${end}" at its mailbox is reported only by the actor's node`, async () => {
    using chat = await Chat.start("hung");
    await chat.sim.run(chat.say(2));
    await chat.sayUntil(end, 1);
    await chat.sim.advance(2_000);
    chat.sim.crash("owner");
    assertEquals(await chat.outcome(), { handled: 0, logged: 0, reported: ["owner"] });
  });

  test(`a tell by key that ends as "${end}" in flight is logged when its connection is lost`, async () => {
    using chat = await Chat.start("quick");
    chat.sim.partition(["owner"], ["sender"]);
    await chat.sayUntil(end, 10);
    assertEquals(await chat.outcome(), TEN_LOGGED);
    assertMatch(chat.lines[0]!, /connection was lost.* may have arrived/);
  });

  test(`a tell by key that ends as "${end}" in flight is not logged if it arrives`, async () => {
    using chat = await Chat.start("quick");
    chat.sim.setDelay([200, 200], ["sender"], ["owner"]);
    await chat.sayUntil(end, 20);
    await chat.sim.advance(2_000);
    chat.sim.crash("owner");
    assertEquals(await chat.outcome(), { handled: 20, logged: 0, reported: [] });
  });
}

test("a tell by key that its former owner sends back after its timeout is logged", async () => {
  using chat = await Chat.start("quick");
  chat.sim.setDelay([200, 200], ["sender"], ["owner"]);
  const said = chat.say(10, { timeout: 100 });
  // A last host serves while it asks the other nodes, for up to half of its timeout. The tells must come later.
  await chat.sim.run(Promise.all([said, chat.owner.close({ timeout: 300 })]));
  assertEquals(await chat.outcome(), TEN_LOGGED);
});

test("a tell by key that its former owner sends back in time reaches the next owner, and is not logged", async () => {
  using chat = await Chat.start("hung");
  await chat.startSlowMove();
  assertEquals(await chat.sim.run(chat.say(10)), ["sent"]);
  assertEquals(await chat.outcome(), { handled: 10, logged: 0, reported: ["owner"] });
});

test("an ask by key that its former owner sends back after an abort is not logged as a dropped tell", async () => {
  using chat = await Chat.start("hung");
  await chat.startSlowMove();
  const stop = new AbortController();
  const asked = assertRejects(() => chat.sender.at(Rooms, "lobby").send(SAY, { signal: stop.signal }));
  await chat.sim.advance(100);
  stop.abort();
  await asked;
  // The move, and with it the time for the hung handler, begins when the sender hosts the room.
  await chat.sim.advance(2_000);
  assertEquals(await chat.outcome(), { handled: 0, logged: 0, reported: ["owner"] });
});

for (const end of ENDS) {
  test(`a tell by key that ends as "${end}" while its node waits for the store is logged once`, async () => {
    using chat = await Chat.start("quick");
    chat.sim.partition(["owner"], ["store"]);
    await chat.sim.advance(20_000);
    await chat.sayUntil(end, 1);
    const { handled, logged } = await chat.outcome();
    assertEquals({ handled, logged }, { handled: 0, logged: 1 });
  });
}

test("a tell by key that is too large for its connection is logged", async () => {
  using chat = await Chat.start("quick");
  const large = { ...SAY, text: "€".repeat(8_000_000) };
  assertEquals(await chat.sim.run(chat.sender.at(Rooms, "lobby").doSend(large)), "refused");
  assertEquals(await chat.outcome(), ONE_LOGGED);
});

test("a tell by key without a timeout is logged with its node when its connection is lost", async () => {
  using chat = await Chat.start("quick");
  chat.sim.partition(["owner"], ["sender"]);
  assertEquals(await chat.sim.run(chat.say(10)), ["sent"]);
  assertEquals(await chat.outcome(), TEN_LOGGED);
  assertMatch(chat.lines[0]!, /connection was lost.*node owner/);
});

test("the log says that a tell with an idempotency key may have arrived before its retry timed out", async () => {
  using chat = await Chat.start("quick");
  chat.sim.partition(["owner"], ["sender"]);
  await chat.sim.run(chat.sender.at(Rooms, "lobby", { idempotencyKey: "1" }).doSend(SAY, { timeout: 40_000 }));
  assertEquals(await chat.outcome(), ONE_LOGGED);
  assertMatch(chat.lines[0]!, /may have arrived/);
});

test('a tell with an idempotency key that may have arrived is "aborted" by a close, and not "closed"', async () => {
  using chat = await Chat.start("quick");
  chat.sim.partition(["owner"], ["sender"]);
  const said = chat.sender.at(Rooms, "lobby", { idempotencyKey: "1" }).doSend(SAY);
  await chat.sim.advance(40_000);
  await chat.sim.run(chat.sender.close());
  assertEquals(await said, "aborted");
  assertMatch(chat.lines[0]!, /may have arrived/);
});

test("a tell by key whose signal has already aborted is logged once", async () => {
  using chat = await Chat.start("quick");
  assertEquals(await chat.sim.run(chat.say(1, { signal: AbortSignal.abort() })), ["aborted"]);
  assertEquals(await chat.outcome(), ONE_LOGGED);
});

test("tells by key that find their shard's queue full, or still wait in it at a close, are logged", async () => {
  using chat = await Chat.start("unhosted");
  // The first tells are a burst, on top of which the bound counts.
  chat.say(SHARD_BUFFER_LENGTH_MAX + 1);
  await chat.sim.advance(1_000);
  const said = chat.say(SHARD_BUFFER_LENGTH_MAX);
  assertEquals(await chat.outcome(), ONE_LOGGED);
  await chat.sim.run(chat.sender.close());
  assertEquals(await said, ["closed", "full"]);
  assertMatch(chat.lines.join("\n"), /no more senders could wait.*\n.*entities were closed/);
});

test("an ask or a trySend() by key that fails is not logged as a dropped tell", async () => {
  for (const state of ["quick", "unhosted"] as const) {
    using chat = await Chat.start(state);
    chat.sim.partition(["owner"], ["sender"]);
    const room = chat.sender.at(Rooms, "lobby");
    room.trySend(SAY);
    await chat.sim.run(assertRejects(() => room.send(SAY, { timeout: 100 })));
    await chat.sim.advance(60_000);
    assertEquals(await chat.outcome(), { handled: 0, logged: 0, reported: ["sender"] });
  }
});

test("2,000 tells with different keys and timeouts take only a few lines of the log", async () => {
  using chat = await Chat.start("unhosted");
  for (let n = 1; n <= 2_000; n++) chat.sender.at(Rooms, `${n}`).doSend(SAY, { timeout: n });
  assertEquals((await chat.outcome()).logged, 1_000);
  assertLess(chat.lines.length, 10);
});

test("the tells by key that are lost with a connection are counted at once", async () => {
  using chat = await Chat.start("quick");
  chat.sim.crash("owner", { isFast: false });
  await chat.sim.run(chat.say(9));
  await chat.sim.advance(90_000);
  assertEquals(await chat.outcome(), { handled: 0, logged: 9, reported: [] });
});

test("a steady loss of tells by key takes a few lines", async () => {
  using chat = await Chat.start("unhosted");
  for (let n = 0; n < 300; n++) await chat.sayUntil("timeout", 5);
  assertLess(chat.lines.length, 7);
});
