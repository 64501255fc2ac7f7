import { assertEquals, assertInstanceOf, assertLessOrEqual } from "@std/assert";
import {
  Actor,
  ActorSystem,
  type Addr,
  AskTimeoutError,
  type Context,
  LateReply,
  type Message,
  type SendResult,
  type SpawnOptions,
  systemClock,
  type SystemEvent,
} from "../../../mod.ts";
import { recordEvents } from "../../support/record.ts";
import { watch } from "../../support/signals.ts";
import { VirtualSystem } from "../../support/virtual.ts";
import { heavyTest } from "../../support/long.ts";

interface Go extends Message<unknown> {
  readonly type: "go";
  readonly how: (ctx: Context<Go>) => unknown;
}

/** Does what it is told. */
class Goer extends Actor<Go> {
  async go({ how }: Go, ctx: Context<Go>): Promise<unknown> {
    return await how(ctx);
  }
}

function go(how: Go["how"] = () => {}): Go {
  return { type: "go", how };
}

function spawn(system: ActorSystem, name: string, options: SpawnOptions<Go> = {}): Addr<Go> {
  return system.spawn(() => new Goer(), { name, capacity: 1, ...options });
}

/** The deadlocks that were told of, each as the names of its actors from the first in the alphabet on. */
function deadlocks(events: readonly SystemEvent[]): string[] {
  return events.flatMap((event) => {
    if (event.kind !== "blocked" || event.cycle === undefined) return [];
    const ids = event.cycle.map(({ id }) => id.slice(1));
    const first = ids.indexOf(ids.toSorted()[0]!);
    return [[...ids.slice(first), ...ids.slice(0, first)].join(" > ")];
  });
}

Deno.test("a deadlock between full mailboxes is broken immediately and reported with the actors' names", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const events = recordEvents(system);
  const names = ["a", "b", "c"];
  const actors = names.map((name) => spawn(system, name));
  const results: SendResult[] = [];
  const order: string[] = [];
  for (const [i, actor] of actors.entries()) {
    const next = actors[(i + 1) % 3]!;
    actor.trySend(go(async () => {
      for (let n = 0; n < 20; n++) results.push(await next.doSend(go(() => order.push(`${names[i]}${n}`))));
    }));
  }
  await clock.settle();
  assertEquals(results, Array.from({ length: 60 }, () => "sent"));
  for (const name of names) {
    assertEquals(order.filter((n) => n.startsWith(name)), Array.from({ length: 20 }, (_, n) => `${name}${n}`));
  }
  assertEquals([clock.now(), deadlocks(events)[0]], [0, "a > b > c"]);
  assertEquals(actors.map(({ desiredSize }) => desiredSize), [1, 1, 1]);
});

Deno.test("an actor that fills its own mailbox does not deadlock", async () => {
  await using system = new VirtualSystem();
  const events = recordEvents(system);
  const a = spawn(system, "a");
  const results: SendResult[] = [];
  a.trySend(go(async ({ address }) => {
    for (let n = 0; n < 5; n++) results.push(await address.doSend(go()));
  }));
  await system.clock.settle();
  assertEquals([results.length, deadlocks(events)], [5, ["a"]]);
});

Deno.test("a deadlock through a chain of asks is detected even after unrelated awaits", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const events = recordEvents(system);
  const [teller, payer, payee] = ["teller", "payer", "payee"].map((name) => spawn(system, name)) as Addr<Go>[];
  const done: string[] = [];
  teller!.trySend(go(async (ctx) => {
    await ctx.sleep(1);
    // It asks another, who tells the teller: whose mailbox is full of what was paid.
    const pay = go(async (ctx) => {
      await ctx.sleep(1);
      done.push(await payee!.send(go(async () => (await teller!.doSend(go()), await teller!.doSend(go())))) as string);
    });
    for (let n = 0; n < 4; n++) await payer!.doSend(pay);
    done.push("all told");
  }));
  await clock.advance(10);
  assertEquals(done.toSorted(), ["all told", "sent", "sent", "sent", "sent"]);
  assertEquals(deadlocks(events).includes("payee > teller > payer"), true);
});

Deno.test("a cycle of asks is reported immediately and ends by the ask timeout", async () => {
  await using system = new VirtualSystem({ askTimeout: 3_000 });
  const { clock } = system;
  const events = recordEvents(system);
  const [a, b] = [spawn(system, "a", { capacity: 9 }), spawn(system, "b", { capacity: 9 })];
  const errors: unknown[] = [];
  for (const [actor, other] of [[a, b], [b, a]] as const) {
    actor.trySend(go(async () => errors.push(await other.send(go()).catch((error) => error))));
  }
  await clock.settle();
  assertEquals([deadlocks(events), errors], [["a > b"], []]);
  await clock.advance(3_000);
  assertEquals([errors.length, await a.send(go(() => 1))], [2, 1]);
  assertInstanceOf(errors[0], AskTimeoutError);
  assertEquals(deadlocks(events).length, 1);
});

Deno.test("a cycle of asks delays shutdown() by at most the ask timeout", async () => {
  await using system = new VirtualSystem({ askTimeout: 3_000 });
  const events = recordEvents(system);
  const [a, b] = [spawn(system, "a", { capacity: 9 }), spawn(system, "b", { capacity: 9 })];
  for (const [actor, other] of [[a, b], [b, a]] as const) {
    actor.trySend(go(async () => await other.send(go()).catch((error) => error)));
  }
  await system.clock.settle();
  const down = watch(system.shutdown());
  await system.clock.advance(3_000);
  assertEquals(down.ended, undefined);
  assertEquals(events.filter((event) => event.kind === "dead-letter" && event.reason === "abandoned"), []);
});

Deno.test("a slow actor is not treated as deadlocked, and its mailbox stays bounded", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const events = recordEvents(system);
  const [slow, other] = [spawn(system, "slow"), spawn(system, "other", { capacity: 100 })];
  const sent: SendResult[] = [];
  const work = go((ctx) => ctx.sleep(1_000));
  // Actors and others wait for it, some of which wait for each other; it has told one of them something.
  slow.trySend(go(async (ctx) => (await other.doSend(go()), await ctx.sleep(1_000))));
  other.trySend(go(async () => sent.push(await slow.doSend(work), await slow.doSend(work), await slow.doSend(work))));
  spawn(system, "asker").trySend(go(() => other.send(go(), { timeout: Infinity })));
  for (let n = 0; n < 3; n++) slow.doSend(work).then((result) => sent.push(result));
  for (let second = 0; second < 4; second++) {
    await clock.settle();
    assertLessOrEqual(-slow.desiredSize!, 4 - second);
    await clock.advance(1_000);
  }
  await clock.advance(10_000);
  assertEquals([sent.length, deadlocks(events)], [6, []]);
});

Deno.test("breaking a deadlock admits a bounded number of extra messages, even if the sends are not awaited", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const a = spawn(system, "a", { maxWaiting: 50 });
  const b = spawn(system, "b");
  const results = new Map<SendResult, number>();
  b.trySend(go(async (ctx) => {
    for (let n = 0; n < 1_000; n++) {
      a.doSend(go()).then((result) => results.set(result, (results.get(result) ?? 0) + 1));
      if (n % 10 === 0) await ctx.sleep(1);
    }
  }));
  a.trySend(go(async () => (await b.doSend(go()), await b.doSend(go()), await b.doSend(go()))));
  await clock.advance(99);
  // One in its mailbox, 50 over its bound, and 50 among the waiting senders.
  assertLessOrEqual(-a.desiredSize!, 100);
  await clock.advance(1_000);
  assertEquals([...results.values()].reduce((sum, count) => sum + count), 1_000);
  assertEquals([a.desiredSize, b.desiredSize], [1, 1]);
});

interface Work extends Message {
  readonly type: "work";
}
interface Result extends Message {
  readonly type: "result";
}
interface Join extends Message<number> {
  readonly type: "join";
}

/** Counts the results of its workers. */
class Joiner extends Actor<Join | Result> {
  readonly #workers: number;
  readonly #joined = new LateReply<number>();
  #results = 0;
  constructor(workers: number) {
    super();
    this.#workers = workers;
  }
  join(): LateReply<number> {
    return this.#joined;
  }
  result(): void {
    if (++this.#results === this.#workers) this.#joined.resolve(this.#results);
  }
}

class Worker extends Actor<Work> {
  readonly #joiner: Addr<Result>;
  constructor(joiner: Addr<Result>) {
    super();
    this.#joiner = joiner;
  }
  async work(_: Work, ctx: Context<Work>): Promise<void> {
    await this.#joiner.doSend({ type: "result" });
    ctx.stop();
  }
}

heavyTest("every tell is handled when more actors than the default maxWaiting send to one actor", async () => {
  // The time stands still, so that a round of the scheduler ends by its count of turns, however busy the machine is.
  await using system = new ActorSystem({ clock: { ...systemClock, now: () => 0 } });
  const workers = 15_000;
  const joiner = system.spawn(() => new Joiner(workers));
  let lineMax = 0;
  for (let n = 0; n < workers; n++) {
    await system.spawn(() => new Worker(joiner)).doSend({ type: "work" });
  }
  const joined = joiner.send({ type: "join" }, { timeout: Infinity });
  while (system.actors.length > 1) {
    lineMax = Math.max(lineMax, -joiner.desiredSize!);
    await new Promise((resolve) => setTimeout(resolve));
  }
  assertEquals(await joined, workers);
  // It has its turn before all others have told it something.
  assertLessOrEqual(lineMax, 5_000);
});

Deno.test("an ask that a finished handler has left behind is no part of a deadlock", async () => {
  await using system = new VirtualSystem();
  const events = recordEvents(system);
  const a = spawn(system, "a");
  const b = spawn(system, "b");
  const c = spawn(system, "c");
  // The asks form the cycle a > b > c > a, but c is idle, and can reply at any time.
  const reply = new LateReply<unknown>();
  const askWithoutWaiting = go(() => {
    a.send(go());
    return reply;
  });
  const asked = a.send(go(async (ctx) => {
    await ctx.sleep(10);
    return await b.send(go(() => "done"));
  }));
  await system.clock.settle();
  b.trySend(go(() => c.send(askWithoutWaiting)));
  await system.clock.advance(100);
  reply.resolve(undefined);
  await system.clock.settle();
  assertEquals({ answer: await asked, deadlocks: deadlocks(events) }, { answer: "done", deadlocks: [] });
});
