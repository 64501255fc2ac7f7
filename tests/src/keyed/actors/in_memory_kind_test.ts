// Ordinary actors by key, in one process.

import { assertEquals, assertInstanceOf, assertRejects, assertThrows } from "@std/assert";
import {
  Actor,
  ActorFailedError,
  type Addr,
  AskTimeoutError,
  type Context,
  MailboxClosedError,
  type Message,
  Rejection,
  SupervisorStrategy,
} from "../../../../mod.ts";
import { feedsOf } from "../../../../src/durable/feed/feed_subscriptions.ts";
import { DurableActor, type DurableContext, Entities, entity } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { longTest } from "../../../support/long.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { Nodes } from "../../sharding/nodes.ts";

interface Add extends Message<string> {
  readonly type: "add";
  readonly n: number;
}
const Sums = entity<Add>("sum");
const add = (n: number): Add => ({ type: "add", n });

class Sum extends Actor<Add> {
  readonly #key: string;
  #sum = 0;
  constructor(key: string) {
    super();
    this.#key = key;
  }
  add({ n }: Add): string {
    return `${this.#key}: ${this.#sum += n}`;
  }
}

Deno.test("an in-memory actor starts on its first message and loses its state after the idle timeout", async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system);
  entities.hostInMemory(Sums, (key) => new Sum(key), { idleTimeout: 1_000 });
  assertEquals(await entities.at(Sums, "b").send(add(1)), "b: 1");
  assertEquals(await entities.at(Sums, "a").send(add(1)), "a: 1");
  assertEquals(await entities.at(Sums, "a").send(add(1)), "a: 2");
  assertEquals(await Array.fromAsync(entities.keys(Sums)), ["a", "b"]);
  await system.clock.advance(2_100);
  assertEquals(await Array.fromAsync(entities.keys(Sums)), []);
  assertEquals(await entities.at(Sums, "a").send(add(1)), "a: 1");
});

Deno.test("by default, an in-memory actor resumes after a handler's error, but not after a failed start", async () => {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system);
  let starts = 0;
  class Picky extends Sum {
    override started(): void {
      if (++starts === 1) throw new Error("The database is down");
    }
    override add(message: Add): string {
      if (message.n === 20) throw new Error("It breaks");
      return super.add(message);
    }
  }
  entities.hostInMemory(Sums, (key) => new Picky(key));
  const replies = Promise.all([1, 20, 300].map((n) => entities.at(Sums, "a").send(add(n)).catch(({ name }) => name)));
  await system.clock.advance(1_000);
  assertEquals({ replies: await replies, starts }, { replies: ["a: 1", "ActorFailedError", "a: 301"], starts: 2 });
});

Deno.test("by default, an in-memory actor is replaced once it has lost a child or a stream", async () => {
  class Part extends Sum {
    override started(): void {
      throw new Error("The part breaks");
    }
  }
  const broken = () => new ReadableStream({ pull: (stream) => stream.error(new Error("The socket breaks")) });
  const losses: Record<string, (ctx: Context<Add>) => unknown> = {
    child: (ctx) => ctx.spawnChild(() => new Part(""), { strategy: SupervisorStrategy.escalate }),
    stream: (ctx) => ctx.addStream(broken(), { item: () => {} }),
    end: (ctx) => ctx.addStream(ReadableStream.from([]), { item: () => {}, finished: () => Promise.reject("Over") }),
    notice: (ctx) => ctx.spawnChild(() => new Part("")),
    item: (ctx) => ctx.addStream(ReadableStream.from([1]), { item: () => Promise.reject(new Error("A bad item")) }),
  };
  const starts = [];
  for (const strategy of [undefined, SupervisorStrategy.resume]) {
    await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system);
    class Whole extends Sum {
      override started(ctx: Context<Add>): void {
        const key = ctx.id.split("/").at(-1)!;
        if (!begun.has(key)) losses[key]!(ctx);
        begun.set(key, (begun.get(key) ?? 0) + 1);
      }
      override terminated({ reason }: { reason: string }): void {
        if (reason === "failed") throw new Error("The part is gone");
      }
    }
    const begun = new Map<string, number>();
    entities.hostInMemory(Sums, (key) => new Whole(key), strategy && { strategy });
    for (const _ of [1, 2]) {
      for (const key of Object.keys(losses)) entities.at(Sums, key).doSend(add(1));
      await system.clock.advance(5_000);
    }
    starts.push(Object.fromEntries(begun));
  }
  assertEquals(starts, [
    { child: 2, stream: 2, end: 2, notice: 2, item: 1 },
    { child: 1, stream: 1, end: 1, notice: 1, item: 1 },
  ]);
});

/** An actor that fails at a negative number. */
class Brittle extends Sum {
  override add(message: Add): string {
    if (message.n < 0) throw new Error("The connection breaks");
    return super.add(message);
  }
}

/** Passes each number on to another actor, and counts the replies. */
class Owner extends Actor<Add> {
  protected part!: Addr<Add>;
  #count = 0;
  override started(ctx: Context<Add>): void {
    this.part = ctx.spawnChild(() => new Brittle(""));
  }
  async add(message: Add): Promise<string> {
    await this.part.send(message).catch((cause) => Promise.reject(new Error("The query has failed", { cause })));
    return `${++this.#count}`;
  }
}

class Watcher extends Owner {
  override started(ctx: Context<Add>): void {
    this.part = ctx.system.spawn(() => new Brittle(""));
    ctx.watch(this.part);
  }
}

class Bystander extends Owner {
  override terminated(): void {}
}

class Stranger extends Owner {
  override started(ctx: Context<Add>): void {
    this.part = ctx.system.spawn(() => new Brittle(""));
  }
}

class Delegator extends Owner {
  override add(message: Add, ctx?: Context<Add>): Promise<string> {
    this.started(ctx!);
    return super.add(message);
  }
}

for (
  const [outcome, Class, expected] of [
    ["is replaced when it asks a child that has ended", Owner, "1 failed failed 1 2"],
    ["is replaced when it asks a watched actor that has ended", Watcher, "1 failed failed 1 2"],
    ["is replaced when it asks a child that its hook has not replaced", Bystander, "1 failed failed 1 2"],
    ["resumes when it asks another actor that has ended", Stranger, "1 failed failed failed failed"],
    ["keeps its state when the child of one message fails", Delegator, "1 failed 2 3 4"],
  ] as const
) {
  Deno.test(`by default, an in-memory actor ${outcome}`, async () => {
    using _ = recordLog();
    await using system = new VirtualSystem();
    await using entities = await Entities.open(system);
    entities.hostInMemory(Sums, () => new Class());
    const replies = [];
    for (const n of [1, -1, 1, 1, 1]) {
      replies.push(entities.at(Sums, "a").send(add(n)).catch(() => "failed"));
      await system.clock.advance(5_000);
    }
    assertEquals((await Promise.all(replies)).join(" "), expected);
  });
}

for (const Base of [Owner, Watcher]) {
  Deno.test(`an in-memory ${Base.name} keeps its state while the notice of an end waits for its hook`, async () => {
    using _ = recordLog();
    await using system = new VirtualSystem();
    await using entities = await Entities.open(system);
    class Respawning extends Base {
      override terminated(_: unknown, ctx: Context<Add>): void {
        this.started(ctx);
      }
    }
    entities.hostInMemory(Sums, () => new Respawning());
    const send = (n: number) => entities.at(Sums, "a").send(add(n)).catch(() => "failed");
    const replies = [1, -1, 1].map(send);
    await system.clock.advance(5_000);
    assertEquals(await Promise.all([...replies, send(1)]), ["1", "failed", "failed", "2"]);
  });
}

Deno.test("an actor listed in `always` starts without a message and restarts after a failure", async () => {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system);
  const polls: string[] = [];
  class Poller extends Actor<Add> {
    readonly #key: string;
    constructor(key: string) {
      super();
      this.#key = key;
    }
    override started(ctx: Context<Add>): void {
      ctx.runInterval(10_000, add(0));
    }
    add({ n }: Add): string {
      if (n > 0) throw new Error("It breaks");
      return `${polls.push(this.#key)}`;
    }
  }
  entities.hostInMemory(Sums, (key) => new Poller(key), {
    always: ["mail"],
    idleTimeout: 1_000,
    strategy: SupervisorStrategy.stop,
  });
  await system.clock.advance(35_000);
  assertEquals(polls, ["mail", "mail", "mail"]);
  await assertRejects(() => entities.at(Sums, "mail").send(add(1)));
  await system.clock.advance(11_000);
  assertEquals(polls.length, 4);
});

Deno.test("a durable actor is not hosted without a store, and the error says what to do", async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system);
  class Kept extends DurableActor<Add, { n: number }> {
    add(): string {
      return "";
    }
  }
  const host = () => entities.host(Sums, () => new Kept({ n: 0 }));
  assertThrows(host, TypeError, "open the entities with a store, or use hostInMemory()");
  await assertRejects(() => entities.at(Sums, "a").send(add(1)), MailboxClosedError, '"sum" is not hosted here');
});

Deno.test("hostInMemory() works with a store, and throws for a kind that is already hosted", async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  entities.hostInMemory(Sums, (key) => new Sum(key));
  assertEquals(await entities.at(Sums, "a").send(add(2)), "a: 2");
  assertThrows(() => entities.hostInMemory(Sums, (key) => new Sum(key)), TypeError, 'Cannot host "sum" twice');
});

Deno.test("an ordinary actor gets the fields of a message that has an idempotency key", async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system);
  entities.hostInMemory(Sums, (key) => new Sum(key));
  const sum = entities.at(Sums, "a", { idempotencyKey: "1" });
  sum.trySend(add(1));
  await sum.doSend(add(2));
  assertEquals(await sum.send(add(4)), "a: 7");
});

const Senders = entity<Add>("sender");

/** Stores the tells 1 to `n` for a sum. */
class Sender extends DurableActor<Add, object> {
  add({ n }: Add, ctx: DurableContext<Add>): string {
    for (let next = 1; next <= n; next++) ctx.tell(Sums, "a", add(next), { tries: 2 });
    return "";
  }
}

/** Takes 100 ms for a message. It rejects the 2, and fails at the 3. */
class Listener extends Actor<Add> {
  readonly #heard: number[];
  constructor(heard: number[]) {
    super();
    this.#heard = heard;
  }
  async add({ n }: Add, ctx: Context<Add>): Promise<string> {
    await ctx.sleep(100);
    this.#heard.push(n);
    if (n === 2) throw new Rejection("No");
    if (n === 3) throw new Error("It breaks");
    return "";
  }
}

Deno.test("in one process, a stored tell reaches an in-memory actor, and is deleted unless it is retried", async () => {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  const store = new AuditedStore();
  const heard: number[] = [];
  for (const n of [3, 0]) {
    await using entities = await Entities.open(system, { store });
    entities.host(Senders, () => new Sender({}));
    await entities.at(Senders, "a").send(add(n));
    entities.hostInMemory(Sums, () => new Listener(heard));
    await system.clock.advance(60_000);
  }
  assertEquals(heard, [1, 2, 3, 3]);
});

Deno.test("a stored tell that an in-memory actor of another node has handled does not come again", async () => {
  await using nodes = new Nodes();
  const heard: number[] = [];
  await nodes.start("receiver", (entities) => entities.hostInMemory(Sums, () => new Listener(heard)));
  for (const n of [3, 0]) {
    const sender = await nodes.start(`sender ${n}`, (entities) => entities.host(Senders, () => new Sender({})));
    await nodes.run(sender.at(Senders, "a").send(add(n)));
    await nodes.clock.advance(20_000);
    await nodes.run(sender.close());
  }
  assertEquals(heard, [1, 2, 3, 3]);
});

/** Passes its messages on to a kind that may not be hosted yet. */
class Forwarder extends Actor<Add> {
  readonly #entities: Entities;
  constructor(entities: Entities) {
    super();
    this.#entities = entities;
  }
  add(message: Add): Promise<string> {
    return this.#entities.at(Totals, "a").send(message);
  }
}
const Totals = entity<Add>("total");

Deno.test('the "not-delivered" of a handler\'s own ask is passed on to a query, but not to an ask', async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system);
  entities.hostInMemory(Sums, () => new Forwarder(entities));
  const { cause } = await assertRejects(() => entities.at(Sums, "a").send(add(1)), ActorFailedError);
  assertInstanceOf(cause, MailboxClosedError);
  await assertRejects(() => feedsOf(entities).query(Sums, "a", add(1)), MailboxClosedError);
});

Deno.test("a stored tell keeps its tries while the ask of its in-memory handler is not delivered", async () => {
  using _ = recordLog();
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  entities.hostInMemory(Sums, () => new Forwarder(entities));
  entities.host(Senders, () => new Sender({}));
  await entities.at(Senders, "a").send(add(2));
  await system.clock.advance(30_000);
  entities.hostInMemory(Totals, (key) => new Sum(key));
  await system.clock.advance(60_000);
  assertEquals(await entities.at(Totals, "a").send(add(0)), "a: 3");
});

Deno.test("a message to a node whose system has shut down is not delivered", async () => {
  using _ = recordLog();
  await using nodes = new Nodes(null);
  const host = await nodes.start("host", (entities) => entities.hostInMemory(Sums, (key) => new Sum(key)));
  const caller = await nodes.start("caller", () => {});
  const sum = caller.at(Sums, "a");
  await nodes.run(sum.send(add(1)));
  await nodes.run(host.system.shutdown());
  const error = await assertRejects(() => nodes.run(sum.send(add(1))), AskTimeoutError, 'No node hosts "sum"');
  assertEquals(error.outcome, "not-delivered");
});

Deno.test("close() leaves the stored tells in the store that wait in the mailbox of an in-memory actor", async () => {
  await using system = new VirtualSystem();
  const store = new AuditedStore();
  let handled = 0;
  class Slow extends Actor<Add> {
    async add(_: Add, ctx: Context<Add>): Promise<string> {
      await ctx.sleep(1_000);
      return `${handled++}`;
    }
  }
  for (const [n, ms] of [[20, 1_500], [0, 60_000]] as const) {
    const entities = await Entities.open(system, { store });
    entities.host(Senders, () => new Sender({}));
    entities.hostInMemory(Sums, () => new Slow());
    await entities.at(Senders, "a").send(add(n));
    await system.clock.advance(ms);
    await Promise.all([entities.close(), system.clock.advance(60_000)]);
  }
  assertEquals(handled, 20);
});

Deno.test("in one process, a stored tell is handled once, however long its in-memory handler takes", async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  let handled = 0;
  class Slow extends Actor<Add> {
    async add(_: Add, ctx: Context<Add>): Promise<string> {
      await ctx.sleep(100_000);
      return `${handled++}`;
    }
  }
  entities.host(Senders, () => new Sender({}));
  entities.hostInMemory(Sums, () => new Slow());
  await entities.at(Senders, "a").send(add(2));
  await system.clock.advance(900_000);
  assertEquals(handled, 2);
});

/** Stores tells for in-memory actors that hang, each with one for a durable actor. Returns how many of those arrive. */
async function bookedBesideHungActors(tells: number): Promise<number> {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store: new AuditedStore() });
  let booked = 0;
  const Ledgers = entity<Add>("ledger");
  class Hung extends Actor<Add> {
    add(): Promise<string> {
      return new Promise(() => {});
    }
  }
  class Ledger extends DurableActor<Add, object> {
    add(): string {
      return `${booked++}`;
    }
  }
  class Shop extends DurableActor<Add, object> {
    add({ n }: Add, ctx: DurableContext<Add>): string {
      for (let key = 0; key < 100; key++) ctx.tell(Sums, `${key}`, add(n), { tries: 1 });
      ctx.tell(Ledgers, "main", add(n));
      return "";
    }
  }
  entities.host(Senders, () => new Shop({}));
  entities.host(Ledgers, () => new Ledger({}));
  entities.hostInMemory(Sums, () => new Hung());
  for (let n = 0; n < tells / 100; n++) await entities.at(Senders, "a").send(add(n));
  await system.clock.advance(600_000);
  const result = booked;
  await Promise.all([entities.close(), system.clock.advance(60_000)]);
  return result;
}

Deno.test("in-memory actors that hang with 10,000 stored tells delay no tell to a durable actor", async () => {
  assertEquals(await bookedBesideHungActors(10_000), 100);
});

longTest("in-memory actors that hang with more stored tells than fit into memory delay no other kind", async () => {
  assertEquals(await bookedBesideHungActors(13_000), 130);
});
