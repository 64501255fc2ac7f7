// A key's next actor takes over the mailbox of one that stops or fails. In virtual time.

import { assertEquals, assertInstanceOf, assertLess, assertMatch, assertRejects } from "@std/assert";
import {
  type AddrOf,
  ask,
  type ContextOf,
  MailboxClosedError,
  type MessagesOf,
  MethodActor,
  SupervisorStrategy,
  tell,
} from "../../../../mod.ts";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import { Entities, entity, type EntityRef, type InMemoryOptions } from "../../../../src/durable/mod.ts";
import { Mailbox } from "../../../../src/actor/runtime/mailbox.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { type Fleet, Lists, testBoth } from "../../sharding/exclusive/fleet.ts";

type Hook = (ctx: ContextOf<Printer>, printer: EntityRef<MessagesOf<Printer>>) => unknown;

interface Script extends InMemoryOptions<MessagesOf<Printer>> {
  readonly started?: Hook;
  /** What follows the printing of a page. */
  readonly after?: Readonly<Record<number, Hook>>;
  readonly afterEach?: Hook;
  readonly stopped?: Hook;
}

/** A failure ends the actor, so that its mailbox passes on. */
const STOPS = { strategy: SupervisorStrategy.stop };

/** One key, whose actors follow a script. */
class Office implements AsyncDisposable {
  readonly system: VirtualSystem = new VirtualSystem({ onUnobservedFailure: () => {} });
  /** The pages that each actor has printed. */
  readonly lives: number[][] = [];
  readonly #log = recordLog();
  script: Script = {};
  entities!: Entities;
  printer!: EntityRef<MessagesOf<Printer>>;

  static async open(script: Script): Promise<Office> {
    const office = new Office();
    const { started: _started, after: _after, afterEach: _each, stopped: _stopped, ...options } = script;
    office.script = script;
    office.entities = await Entities.open(office.system);
    office.entities.hostInMemory(Printers, () => new Printer(office), { ...STOPS, ...options });
    office.printer = office.entities.at(Printers, "hall");
    return office;
  }

  /** Tells the pages from 0 on, without waiting, and lets a second pass. */
  async print(count: number): Promise<void> {
    for (const page of range(0, count)) tell(this.printer).print({ page });
    await this.system.clock.advance(1_000);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.entities.close().then(() => this.system.shutdown()), this.system.clock.advance(60_000)]);
    this.#log[Symbol.dispose]();
  }
}

class Printer extends MethodActor {
  readonly #office: Office;
  readonly #pages: number[] = [];

  constructor(office: Office) {
    super();
    this.#office = office;
    office.lives.push(this.#pages);
  }
  override async started(ctx: ContextOf<Printer>): Promise<void> {
    await this.#office.script.started?.(ctx, this.#office.printer);
  }
  async print({ page }: { page: number }, ctx: ContextOf<Printer>): Promise<void> {
    const { script, printer } = this.#office;
    this.#pages.push(page);
    await (script.after?.[page] ?? script.afterEach)?.(ctx, printer);
  }
  address(_: object, ctx: ContextOf<Printer>): AddrOf<Printer> {
    return ctx.address;
  }
  override async stopped(ctx: ContextOf<Printer>): Promise<void> {
    await this.#office.script.stopped?.(ctx, this.#office.printer);
  }
}
const Printers = entity<Printer>("printer");

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, n) => from + n);
}

function jam(): never {
  throw new Error("The paper is jammed");
}

const stop: Hook = (ctx) => ctx.stop();
const work: Hook = (ctx) => new Promise<void>((resolve) => ctx.system.clock.schedule(100, resolve));

for (const [end, hook] of Object.entries({ fails: jam, stops: stop })) {
  test(`the next actor gets asks, tells and waiting senders in order if an actor ${end}`, async () => {
    await using office = await Office.open({ capacity: 4, after: { 2: hook, 9: hook }, stopped: work });
    office.printer.trySend({ type: "print", page: 0 });
    const sent = range(1, 20).map((page) => (page % 3 === 1 ? ask : tell)(office.printer).print({ page }));
    await Promise.all([...sent, office.system.clock.advance(1_000)]);
    assertEquals(office.lives, [range(0, 3), range(3, 10), range(10, 20)]);
  });
}

for (const capacity of [2, 100]) {
  test(`timers and messages to ctx.address stay behind, with a capacity of ${capacity}`, async () => {
    let own: Promise<unknown> | undefined;
    const sendOwn: Hook = async (ctx, printer) => {
      ctx.runLater(0, { type: "print", page: -1 });
      tell(ctx.address).print({ page: -2 });
      own = ask(ctx.address).print({ page: -3 }).catch((error) => error);
      await work(ctx, printer);
      jam();
    };
    const tellOwn: Hook = (ctx) => void tell(ctx.address).print({ page: 100 });
    await using office = await Office.open({ capacity, after: { 0: sendOwn, 1: stop, 5: tellOwn } });
    await office.print(6);
    assertEquals(office.lives, [[0], [1], [2, 3, 4, 5, 100]]);
    assertInstanceOf(await own, MailboxClosedError);
  });
}

test("no next actor starts if only the own entries of an actor are left", async () => {
  const tellAndStop: Hook = (ctx) => {
    tell(ctx.address).print({ page: -1 });
    ctx.stop();
  };
  await using office = await Office.open({ after: { 0: tellAndStop } });
  await office.print(1);
  assertEquals(office.lives, [[0]]);
});

test("an actor that stops after each message reads no backlog ahead", async () => {
  const { list } = Mailbox.prototype;
  let listed = 0;
  Mailbox.prototype.list = function () {
    listed += this.queued;
    return list.call(this);
  };
  using _ = { [Symbol.dispose]: () => void Object.assign(Mailbox.prototype, { list }) };
  await using office = await Office.open({ afterEach: stop });
  await office.print(400);
  assertEquals(office.lives.flat(), range(0, 400));
  assertLess(listed, 400);
});

test("the mailbox ends after ten failed starts in a row, and the next message starts afresh", async () => {
  let failures = 10;
  await using office = await Office.open({ started: () => failures-- > 0 && jam() });
  await office.print(3);
  await office.system.clock.advance(11_000);
  assertEquals({ starts: office.lives.length, printed: office.lives.flat() }, { starts: 10, printed: [] });
  await office.print(1);
  assertEquals(office.lives.flat(), [0]);
});

test("queued tells outlast an outage of ten seconds in which no actor of their key can start", async () => {
  const office: Office = await Office.open({ started: () => office.system.clock.now() < 10_000 && jam() });
  await using _ = office;
  await office.print(1_000);
  await office.system.clock.advance(11_000);
  assertEquals(office.lives.flat(), range(0, 1_000));
});

test("an ask gets the error at once if no actor of its key can start", async () => {
  await using office = await Office.open({ started: jam });
  await assertRejects(() => ask(office.printer).print({ page: 0 }), MailboxClosedError);
});

test("a close waits for the pause after a failed start, and a stop of the system leaves no timer", async () => {
  for (const isDrained of [true, false]) {
    const office: Office = await Office.open({ started: () => office.system.clock.now() < 1_000 && jam() });
    await using _ = office;
    const { entities, system } = office;
    await office.print(3);
    if (isDrained) await Promise.all([entities.close(), system.clock.advance(2_000)]);
    else await system.shutdown({ drain: false });
    await system.clock.runUntilIdle({ maxMs: 1 });
    assertEquals(office.lives.flat(), isDrained ? [0, 1, 2] : []);
  }
});

test("the mailbox ends if started calls ctx.stop()", async () => {
  await using office = await Office.open({ started: stop });
  await assertRejects(() => ask(office.printer).print({ page: 0 }), MailboxClosedError);
  assertEquals(office.lives, [[]]);
});

test("a stopped hook may tell its own key more than the mailbox holds", async () => {
  const flush: Hook = async (_, printer) => {
    for (const page of office.lives.length === 1 ? range(6, 20) : []) await tell(printer).print({ page });
  };
  const office: Office = await Office.open({ capacity: 8, after: { 0: stop }, stopped: flush });
  await using _ = office;
  await office.print(6);
  assertEquals(office.lives, [[0], range(1, 20)]);
});

test("trySend() exceeds the bound by maxWaiting while the previous actor stops", async () => {
  await using office = await Office.open({ capacity: 2, maxWaiting: 3, after: { 0: stop }, stopped: work });
  await ask(office.printer).print({ page: 0 });
  const refused = range(1, 8).filter((page) => office.printer.trySend({ type: "print", page }) === "full");
  await office.system.clock.advance(1_000);
  assertEquals({ refused, lives: office.lives }, { refused: [6, 7], lives: [[0], range(1, 6)] });
});

test("a handler that stops its actor may await a tell to its own full mailbox", async () => {
  const tellAndStop: Hook = (ctx, printer) => {
    const sent = tell(printer).print({ page: 6 });
    ctx.stop();
    return sent;
  };
  await using office = await Office.open({ capacity: 2, after: { 0: tellAndStop } });
  await office.print(6);
  assertEquals(office.lives, [[0], range(1, 7)]);
});

test("a feed keeps its backpressure while the actors of its key fail", async () => {
  await using office = await Office.open({
    capacity: 4,
    afterEach: (...args) => Promise.resolve(work(...args)).then(jam),
  });
  let sent = 0;
  const feed = async () => {
    while (sent < 50) await tell(office.printer).print({ page: sent++ });
  };
  const fed = feed();
  await office.system.clock.advance(1_000);
  assertLess(sent, 20);
  await Promise.all([fed, office.system.clock.advance(10_000)]);
  assertEquals(office.lives.flat(), range(0, 50));
});

test("the rest of a drain that fails is handled before the messages that were sent meanwhile", async () => {
  const drain: Hook = (ctx) => void ctx.system.stop(ctx.address, { drain: true });
  const tellAndJam: Hook = async (_, printer) => {
    await tell(printer).print({ page: 4 });
    jam();
  };
  await using office = await Office.open({ after: { 0: drain, 1: tellAndJam } });
  await office.print(4);
  assertEquals(office.lives.flat(), range(0, 5));
});

test("a close handles the messages behind a failure, and those of an actor in its backoff", async () => {
  const strategy = SupervisorStrategy.restart(5, 60_000, { backoff: 30_000 });
  await using office = await Office.open({ strategy, after: { 0: jam, 2: jam } });
  await office.print(5);
  await Promise.all([office.entities.close(), office.system.clock.advance(1_000)]);
  assertEquals(office.lives, [[0], [1, 2], [3, 4]]);
});

testBoth("the tells behind a failure in a move are handled before later ones", async (fleet) => {
  const handled = () => fleet.lives.flatMap(({ items }) => items);
  const old = await fleet.start("old", STOPS);
  const web = await fleet.start("web");
  const list = tell(web.entities.at(Lists, "a"));
  await fleet.sim.run(Promise.all([list.add({ item: "1", ms: 3_000 }), list.fail(), list.add({ item: "2", ms: 500 })]));
  await fleet.start("new", {});
  const closed = old.entities.close();
  await fleet.sim.advance(1_000);
  await fleet.add(web, "3", ["a"]);
  await fleet.sim.run(closed);
  assertEquals({ handled: handled(), overlaps: fleet.overlaps }, { handled: ["1", "2", "3"], overlaps: [] });
});

testBoth("the asks behind a failure in a move are handled before later ones", async (fleet) => {
  const old = await fleet.start("old", STOPS);
  const list = ask((await fleet.start("web")).entities.at(Lists, "a"));
  const add = (item: string, ms: number) => list.add({ item, ms }, { timeout: 20_000 });
  const calls = [add("1", 5_000), list.fail({}, { timeout: 20_000 }).catch(ignore("It fails on purpose")), add("2", 0)];
  await fleet.sim.advance(1_000);
  await fleet.start("new", {});
  const closed = old.entities.close();
  await fleet.sim.advance(1_000);
  await fleet.sim.run(Promise.all([...calls, add("3", 0), closed]));
  assertEquals(fleet.lives.flatMap(({ items }) => items), ["1", "2", "3"]);
});

for (const sender of ["old", "new", "web"] as const) {
  /** Queues a slow ask, two failures and `behind` on the old node, and moves the key. Then sends `later`. */
  const moveAfterFailures = async (fleet: Fleet, behind: readonly (typeof ask | typeof tell)[], later = false) => {
    const members = {
      old: await fleet.start("old", STOPS),
      new: await fleet.start("new"),
      web: await fleet.start("web"),
    };
    const list = members[sender].entities.at(Lists, "a");
    const options = { timeout: 20_000 };
    const calls = Promise.allSettled([
      ask(list).add({ item: "slow", ms: 5_000 }, options),
      ask(list).fail({}, options),
      ask(list).fail({}, options),
      ...behind.map((send, n) => send(list).add({ item: `${n}` }, options)),
    ]);
    await fleet.sim.advance(500);
    fleet.host(members.new, {});
    await fleet.sim.advance(500);
    const closed = members.old.entities.close();
    await fleet.sim.advance(1_000);
    // This ask makes the sender switch to the new owner, so that `trySend` need not wait.
    if (later) ask(list).read({}, { timeout: 100 }).catch(ignore("It times out"));
    await fleet.sim.advance(1_500);
    if (later) list.trySend({ type: "add", item: "later" });
    const results = await fleet.sim.run(calls);
    await fleet.sim.run(closed);
    await fleet.sim.advance(2_000);
    assertEquals(fleet.overlaps, []);
    const handled = fleet.lives.flatMap(({ items, node }) => items.map((item) => `${item} on ${node}`));
    return {
      handled: handled.slice(1),
      errors: results.slice(3).flatMap((it) => "reason" in it ? it.reason.name : []),
    };
  };

  testBoth(`after two failures in a move, the asks of ${sender} go to the next owner`, async (fleet) => {
    assertEquals(await moveAfterFailures(fleet, [ask, ask]), { handled: ["0 on new", "1 on new"], errors: [] });
  });

  testBoth(`after two failures in a move, a tell of ${sender} keeps the mailbox where it is`, async (fleet) => {
    assertEquals(await moveAfterFailures(fleet, [ask, tell]), { handled: ["0 on old", "1 on old"], errors: [] });
  });

  testBoth(`after two failures in a move, an ask of ${sender} that was overtaken is not delivered`, async (fleet) => {
    const expected = { handled: ["later on new"], errors: ["MailboxClosedError"] };
    assertEquals(await moveAfterFailures(fleet, [ask], true), expected);
  });
}

testBoth("an ask that times out behind tells whose actor cannot start names that failure", async (fleet) => {
  const host = await fleet.start("host", { onStart: jam });
  const front = await fleet.start("front");
  await fleet.sim.advance(1_000);
  await fleet.sim.run(tell(host.entities.at(Lists, "a")).add({ item: "first" }));
  await fleet.sim.advance(3_500);
  const asks = [host, front].map(({ entities }) =>
    ask(entities.at(Lists, "a")).read({}, { timeout: 500 }).catch((it) => `${it} ${it.cause}`)
  );
  for (const text of await fleet.sim.run(Promise.all(asks))) assertMatch(text, /the last one has failed \(.*jam/i);
});

testBoth("local asks that wait for room when their key moves are handled in order", async (fleet) => {
  const old = await fleet.start("old", { ...STOPS, capacity: 2 });
  const list = old.entities.at(Lists, "a");
  const items = range(0, 12).map(String);
  const calls = items.map((item, n) => (n % 3 === 2 ? tell : ask)(list).add({ item, ms: 400 }, { timeout: 20_000 }));
  await fleet.sim.advance(1_000);
  await fleet.start("new", {});
  await fleet.sim.advance(500);
  await fleet.sim.run(Promise.all([...calls, old.entities.close()]));
  await fleet.sim.advance(5_000);
  assertEquals(fleet.lives.flatMap(({ items }) => items), items);
  assertEquals(fleet.lives.at(-1)!.node, "new");
});
