// Restarts with full mailboxes: a tell that holds up a restart is released, and all others keep their back-pressure.

import { assertEquals, assertLess, assertStringIncludes } from "@std/assert";
import {
  type Addr,
  type Context,
  type SendOptions,
  type SpawnOptions,
  SupervisorStrategy,
} from "../../../../../mod.ts";
import { Inspection } from "../../../../../src/actor/inspection.ts";
import { loadOf } from "../../../../../src/actor/runtime/running/load.ts";
import { cellOf } from "../../../../../src/actor/runtime/sending/sending.ts";
import { RELEASED_MAX } from "../../../../../src/base/limits.ts";
import { test } from "../../../../support/pure.ts";
import { recordLog } from "../../../../support/recorded_log.ts";
import {
  act,
  boom,
  type Child,
  type Do,
  hang,
  parentOf,
  type Script,
  Scripted,
  Stage,
} from "../../../../support/scripted.ts";

const strategy = SupervisorStrategy.restart(3, 10_000);
const nothing = act(() => {});
const upTo = (count: number) => [...Array(count).keys()];

/** A parent named "parent" with its children. The test's tells are numbered in the order in which they are sent. */
class Family extends Stage {
  readonly addrs = new Map<string, Addr<Do>>();
  readonly handled: number[] = [];
  readonly results: string[] = [];
  #count = 0;

  async start(children: Record<string, Child>, options: SpawnOptions<Do> = {}) {
    const script = parentOf(this.log, this.addrs, children);
    this.addrs.set("parent", await this.spawn("parent", script, { capacity: 1, strategy, ...options }));
    this.take();
  }

  /** Fills the actor's mailbox of one, behind a handler that fails after 10 ms. */
  async crash(name = "parent") {
    await this.run(name, (ctx) => ctx.sleep(10).then(boom));
    await this.run(name, () => {});
  }

  async run(name: string, handler: Do["run"]) {
    this.addrs.get(name)!.doSend(act(handler));
    await this.clock.settle();
  }

  async tell(name: string, count = 1, options: SendOptions = {}) {
    for (const _ of upTo(count)) {
      const n = this.#count++;
      this.results.push(await this.addrs.get(name)!.doSend(act(() => this.handled.push(n)), options));
    }
  }

  pause(ms: number) {
    return new Promise<void>((resolve) => this.clock.schedule(ms, resolve));
  }

  get abandoned() {
    const causes = this.unobserved.map(({ error }) => `${(error as Error).cause}`);
    return causes.filter((text) => text.startsWith("HandlerAbandonedError"));
  }
}

const childrenOf = (count: number, script: Script = {}) =>
  Object.fromEntries(upTo(count).map((n) => [`child${n}`, { script }]));
const afterRestart = (run: () => unknown): Script => ({ started: (ctx) => ctx.restarts > 0 && run() });

for (const stopOrder of ["last-first", "together"] as const) {
  test(`a parent restarts immediately although twenty children await tells to it (${stopOrder})`, async () => {
    await using family = new Family();
    await family.start(childrenOf(20), { stopOrder });
    await family.crash();
    for (const n of upTo(20)) await family.run(`child${n}`, () => family.tell("parent"));
    await family.clock.advance(10);
    const hooks = family.log.filter((line) => line.startsWith("-child")).length;
    assertEquals({ hooks, handled: family.handled }, { hooks: 20, handled: upTo(20) });
  });
}

test("a restart releases the tells of a grandchild's stopped hook", async () => {
  await using family = new Family();
  const script = parentOf([], family.addrs, childrenOf(1, { stopped: () => family.tell("parent", 2) }));
  await family.start({ middle: { script } });
  await family.crash();
  await family.clock.advance(10);
  assertEquals(family.handled, [0, 1]);
});

test("a restart releases a child's tell to an outsider that waits for the parent", async () => {
  await using family = new Family();
  family.addrs.set("outsider", await family.spawn("outsider", {}, { capacity: 1 }));
  await family.start(childrenOf(1));
  await family.crash();
  await family.run("outsider", () => family.tell("parent"));
  await family.run("child0", () => family.tell("outsider", 2));
  await family.clock.advance(10);
  assertEquals(family.handled, [0, 1, 2]);
});

test("two parents restart together although each one's child awaits a tell to the other parent", async () => {
  await using family = new Family();
  const parent = (other: string) => {
    const script = parentOf([], new Map(), childrenOf(1, { stopped: () => family.tell(other) }));
    return { script, capacity: 1, strategy };
  };
  await family.start({ left: parent("right"), right: parent("left") });
  await family.crash("left");
  await family.crash("right");
  await family.clock.advance(10);
  assertEquals(family.handled.toSorted(), [0, 1]);
});

for (const children of ["one-for-all", "rest-for-one"] as const) {
  test(`a group restarts although a member's handler awaits a tell to the failed one (${children})`, async () => {
    await using family = new Family();
    await family.start({ worker: { capacity: 1, strategy }, source: {} }, { children });
    await family.crash("worker");
    await family.run("source", () => family.tell("worker"));
    await family.clock.advance(10);
    assertEquals(family.handled, [0]);
  });
}

test("a group restarts although started tells a parent that waits for a younger member", async () => {
  await using family = new Family();
  const script = afterRestart(() => family.tell("parent", 2));
  await family.start({ first: { script }, worker: { capacity: 1, strategy } }, { children: "one-for-all" });
  await family.crash("worker");
  await family.run("parent", () => family.tell("worker"));
  await family.clock.advance(10);
  assertEquals(family.handled.toSorted(), [0, 1, 2]);
});

test("a handler and the stopped hook after it may each have eight tells released", async () => {
  await using family = new Family();
  await family.start(childrenOf(1, { stopped: () => family.tell("parent", RELEASED_MAX) }));
  await family.crash();
  await family.run("child0", () => family.tell("parent", RELEASED_MAX));
  await family.clock.advance(10);
  assertEquals(family.handled, upTo(2 * RELEASED_MAX));
});

test("a handler may have tells released although the started hook before it has had eight", async () => {
  await using family = new Family();
  const script = { started: (ctx: Context<Do>) => ctx.restarts === 1 && family.tell("worker", RELEASED_MAX + 1) };
  await family.start({ source: { script }, worker: { capacity: 1, strategy } }, { children: "one-for-all" });
  await family.run("worker", boom);
  await family.crash("worker");
  await family.run("source", () => family.tell("worker"));
  await family.clock.advance(10);
  assertEquals(family.handled, upTo(RELEASED_MAX + 2));
});

test("a stopped hook keeps waiting for a receiver that waits for a member which is being stopped", async () => {
  await using family = new Family();
  family.addrs.set("writer", await family.spawn("writer", {}, { capacity: 1 }));
  const first = { script: { stopped: () => family.pause(20).then(() => family.tell("writer", 5)) }, strategy };
  const second = { script: { stopped: () => family.pause(1_000) }, strategy };
  await family.start({ first, second }, { children: "one-for-all" });
  await family.crash("first");
  await family.crash("second");
  await family.clock.advance(10);
  // The writer's ask waits only for the end of the second member, which no longer waits for its group.
  const leaving = family.addrs.get("second")!;
  await family.run("writer", () => Promise.allSettled([leaving.send(nothing)]));
  cellOf(leaving)!.requestStop("stopped", { drain: true });
  await family.clock.advance(500);
  assertEquals(family.results, ["sent"]);
});

test("a longer loop waits again, and the error of its abandoned handler names the full mailbox", async () => {
  await using family = new Family();
  await family.start(childrenOf(1));
  await family.crash();
  await family.run("child0", () => family.tell("parent", 100));
  await family.clock.advance(1_000);
  assertEquals(family.results.length, RELEASED_MAX);
  await family.clock.advance(5_000);
  assertStringIncludes(family.abandoned[0]!, "running. The actor was waiting for room in the mailbox of /parent");
  assertEquals(family.handled, upTo(100));
});

test("the error of an abandoned handler names the actor whose reply it awaited", async () => {
  await using family = new Family();
  const silent = await family.spawn("silent");
  await family.start(childrenOf(1));
  await family.crash();
  await family.run("child0", () => silent.send(act(hang), { timeout: 60_000 }));
  await family.clock.advance(6_000);
  assertStringIncludes(family.abandoned[0]!, "The actor was waiting for a reply from /silent");
});

test("ending children have no more tells released than maxWaiting", async () => {
  await using family = new Family();
  await family.start(childrenOf(5, { stopped: () => family.tell("parent") }), { maxWaiting: 2 });
  await family.crash();
  await family.clock.advance(1_000);
  assertEquals(family.results, ["sent", "sent"]);
});

test("a tell with a timeout still times out during a restart", async () => {
  await using family = new Family();
  await family.start(childrenOf(1, { stopped: () => family.tell("parent", 1, { timeout: 100 }) }));
  await family.crash();
  await family.clock.advance(500);
  assertEquals(family.results, ["timeout"]);
});

test("outside senders keep waiting during a restart, and a released tell stays behind them", async () => {
  await using family = new Family();
  const slowly = SupervisorStrategy.restart(3, 10_000, { backoff: 1_000 });
  await family.start(childrenOf(1, { stopped: () => family.tell("parent") }), { strategy: slowly });
  await family.crash();
  for (const _ of upTo(10)) family.tell("parent");
  await family.clock.advance(500);
  assertEquals(family.results, ["sent"]);
  await family.clock.advance(510);
  assertEquals(family.handled, upTo(11));
});

test("a child keeps waiting for room while the restart waits for its sibling", async () => {
  await using family = new Family();
  await family.start({ reader: {}, slow: { script: { stopped: () => family.pause(1_000) } } });
  await family.crash();
  await family.run("reader", () => family.tell("parent"));
  await family.clock.advance(500);
  assertEquals(family.results, []);
});

test("a feed that was waiting before a slow stopped hook keeps waiting", async () => {
  await using family = new Family();
  const stopped = () => Promise.all([family.addrs.get("parent")!.doSend(nothing), family.pause(1_000)]);
  await family.start(childrenOf(1, { stopped }));
  await family.crash();
  await family.run("child0", () => void family.tell("parent", 100));
  await family.clock.advance(500);
  assertEquals(family.results, []);
});

test("a stopped hook keeps waiting for a slow sibling that does not wait for the restart", async () => {
  await using family = new Family();
  const stopped = () => Promise.all([family.addrs.get("parent")!.doSend(nothing), family.tell("writer", 5)]);
  await family.start({ writer: { capacity: 1 }, buffer: { script: { stopped } } });
  await family.run("writer", () => family.pause(1_000));
  await family.crash();
  await family.clock.advance(500);
  assertEquals(family.results, ["sent"]);
});

test("a drain after a restart handles the released tells", async () => {
  await using family = new Family();
  await family.start(childrenOf(5));
  await family.run("parent", (ctx) => ctx.sleep(10).then(boom));
  await family.run("parent", (ctx) => void ctx.system.stop(ctx.address, { drain: true }));
  for (const n of upTo(5)) await family.run(`child${n}`, () => family.tell("parent"));
  await family.clock.advance(10);
  assertEquals(family.handled, upTo(5));
});

test("released tells count against maxWaiting only until they are handled", async () => {
  await using family = new Family();
  await family.start(childrenOf(4), { maxWaiting: 4 });
  for (const round of [1, 2]) {
    await family.run("parent", (ctx) => ctx.sleep(10).then(boom));
    await family.run("parent", () => family.tell("parent"));
    for (const n of upTo(4)) await family.run(`child${n}`, () => family.tell("parent"));
    await family.clock.advance(10);
    assertEquals(family.handled, upTo(5 * round));
  }
});

test("released tells that have entered the overflow still count against maxWaiting in the next restart", async () => {
  await using family = new Family();
  await family.start(childrenOf(4, { stopped: () => family.tell("parent") }), { maxWaiting: 4 });
  await family.run("parent", (ctx) => ctx.sleep(10).then(boom));
  await family.run("parent", (ctx) => ctx.address.doSend(nothing).then(boom));
  await family.clock.advance(1_000);
  assertLess(family.results.length, 8);
});

test("a group restarts although stopped tells a failed member that is still ending its children", async () => {
  await using family = new Family();
  const script = parentOf([], new Map(), childrenOf(1, { stopped: () => family.pause(100) }));
  const first = { script: { stopped: () => family.tell("second") }, strategy };
  await family.start({ first, second: { script, capacity: 1, strategy } }, { children: "one-for-all" });
  await family.crash("first");
  await family.crash("second");
  await family.clock.advance(110);
  assertEquals(family.handled, [0]);
});

test("a parent that fails during a group restart releases a child's tell to a suspended sibling", async () => {
  await using family = new Family();
  const first = { script: { stopped: () => family.pause(100) }, capacity: 1, strategy };
  const second = { script: { stopped: () => family.tell("first") } };
  await family.start({ first, second }, { children: "one-for-all" });
  await family.crash("first");
  await family.clock.advance(10);
  await family.crash();
  await family.clock.advance(500);
  assertEquals(family.results, ["sent"]);
});

test("the feed of an idle child keeps waiting while a grandchild ends", async () => {
  await using family = new Family();
  const stopped = () => Promise.all([family.addrs.get("parent")!.doSend(nothing), family.pause(1_000)]);
  await family.start({ middle: { script: parentOf([], new Map(), childrenOf(1, { stopped })) } });
  await family.crash();
  await family.run("middle", () => void family.tell("parent", 100));
  await family.clock.advance(500);
  assertEquals(family.results, []);
});

test("a stopped hook keeps waiting for a receiver whose own tell to the parent no longer holds it up", async () => {
  for (const kind of ["timed out", "left behind"]) {
    await using family = new Family();
    const tellParent = (options?: SendOptions) => family.addrs.get("parent")!.doSend(nothing, options);
    const slowly = SupervisorStrategy.restart(3, 10_000, { backoff: 1_000 });
    family.addrs.set("writer", await family.spawn("writer", {}, { capacity: 1, strategy: slowly }));
    await family.start(
      childrenOf(1, {
        stopped: () => Promise.all([family.tell("writer", 5), family.pause(1).then(() => tellParent())]),
      }),
    );
    await family.crash();
    await family.run("writer", () => {
      if (kind === "timed out") return tellParent({ timeout: 1 }).then(() => family.pause(1_000));
      tellParent();
      boom();
    });
    await family.clock.advance(500);
    assertEquals(family.results, ["sent"], kind);
  }
});

test("released tells count in the figures of a mailbox, and in the load of its actor", async () => {
  await using family = new Family();
  // From a backoff of one second on, the load only says that the actor cannot answer.
  const slowly = SupervisorStrategy.restart(3, 10_000, { backoff: 900 });
  await family.start(childrenOf(1, { stopped: () => family.tell("parent", 3) }), { strategy: slowly });
  await family.crash();
  await family.clock.advance(500);
  const inspection = new Inspection(family.system);
  assertEquals(family.results.length, 3);
  assertEquals(inspection.mailboxes(), { queued: 1, full: 1, waiting: 3 });
  const load = loadOf(family.addrs.get("parent")!);
  assertEquals({ waiting: inspection.topLevel(1)[0]!.waiting, load }, { waiting: 3, load: 4 });
});

test("a restart with more released tells than a ManualClock allows busy macrotasks comes to rest", async () => {
  await using family = new Family();
  await family.start(childrenOf(150, { stopped: () => family.tell("parent", RELEASED_MAX) }));
  await family.crash();
  await family.clock.advance(10);
  assertEquals(family.handled.length, 150 * RELEASED_MAX);
});

// Batches of tells to a relay, which sends to the restarting parent.

const toParent = (family: Family, options?: SendOptions) => family.addrs.get("parent")!.doSend(nothing, options);

test("a batch in stopped is released at once, also after a few single tells", async () => {
  await using family = new Family();
  const relay = await family.spawn("relay", {}, { capacity: 1 });
  const send = () => relay.doSend(act((ctx) => toParent(family).then(() => ctx.sleep(10))));
  const stopped = async () => {
    for (const _ of upTo(5)) await send();
    await Promise.all(upTo(1_000).map(send));
  };
  await family.start({ child: { script: { stopped } } });
  await family.crash();
  await family.clock.advance(10);
  assertEquals(family.log.includes("+parent"), true);
});

test("batches to two receivers that get stuck at different times are both released", async () => {
  await using family = new Family();
  const relays = [await family.spawn("early", {}, { capacity: 1 }), await family.spawn("late", {}, { capacity: 1 })];
  const passes = [
    act(() => toParent(family)),
    act((ctx, relay) => {
      const sent = toParent(family);
      relay.count++;
      return relay.count < 3 ? ctx.sleep(10) : sent;
    }),
  ];
  const stopped = () => Promise.all(relays.flatMap((relay, n) => upTo(20).map(() => relay.doSend(passes[n]!))));
  await family.start({ child: { script: { stopped } } });
  await family.crash();
  await family.clock.advance(200);
  assertEquals(family.log.includes("+parent"), true);
});

test("a batch is released although its handler has ended, and only the stopped hook awaits it", async () => {
  await using family = new Family();
  const relay = await family.spawn("relay", {}, { capacity: 1 });
  let batch: Promise<unknown> | undefined;
  await family.start({ child: { script: { stopped: () => batch } } });
  await family.run("child", async () => {
    await family.pause(20);
    batch = Promise.all(upTo(20).map(() => relay.doSend(act(() => toParent(family)))));
    await family.pause(20);
  });
  await family.crash();
  await family.clock.advance(200);
  assertEquals(family.log.includes("+parent"), true);
});

test("a batch is released if its receiver fails, and waits for a long backoff", async () => {
  await using family = new Family();
  const slowly = SupervisorStrategy.restart(3, 10_000, { backoff: 60_000 });
  const relay = await family.spawn("relay", {}, { capacity: 1, strategy: slowly });
  const pass = act(async (ctx) => {
    toParent(family);
    await ctx.sleep(10);
    throw new Error("It breaks");
  });
  await family.start({ child: { script: { stopped: () => Promise.all(upTo(20).map(() => relay.doSend(pass))) } } });
  await family.crash();
  await family.clock.advance(300);
  assertEquals(family.log.includes("+parent"), true);
});

test("a batch to a failed member is released although that member's stopped hook is running", async () => {
  await using family = new Family();
  const stopped = () => family.pause(20).then(() => Promise.all(upTo(20).map(() => family.tell("second"))));
  const second = { script: { stopped: () => family.pause(50) }, capacity: 1, strategy };
  await family.start({ first: { script: { stopped }, strategy }, second }, { children: "one-for-all" });
  await family.crash("first");
  await family.crash("second");
  await family.clock.advance(60);
  assertEquals(family.handled, upTo(20));
});

// The started hook of a group's member, which no stop timeout ends.

/** Restarts a group whose older member then runs `started`. The mailbox of the younger one, "worker", is full. */
async function restartGroup(family: Family, started: (ctx: Context<Do>) => unknown, worker: Child = {}) {
  const older = { script: { started: (ctx: Context<Do>) => ctx.restarts > 0 && started(ctx) } };
  await family.start({ older, worker: { capacity: 1, strategy, ...worker } }, { children: "one-for-all" });
  await family.crash("worker");
  await family.clock.advance(10);
}

test("a group restarts although started tells a younger member in a long loop", async () => {
  await using family = new Family();
  await restartGroup(family, () => family.tell("worker", 1_000));
  await family.clock.advance(7_000);
  assertEquals(family.handled, upTo(1_000));
});

test("a feed that a slow started hook has begun runs only a little ahead of a younger member", async () => {
  await using family = new Family();
  await restartGroup(family, (ctx) => {
    family.tell("worker", 1_000);
    return ctx.sleep(2_000);
  });
  await family.clock.advance(1_500);
  assertEquals(family.results.length, 2 * RELEASED_MAX);
});

test("a batch in started keeps its back-pressure while its receiver's tells to a younger member overflow", async () => {
  for (const isAwaited of [false, true]) {
    await using family = new Family();
    const relay = await family.spawn("relay", {}, { capacity: 1 });
    const pass = act(async (ctx) => {
      const sent = family.tell("worker");
      await Promise.all([ctx.sleep(1), isAwaited && sent]);
    });
    let sent = 0;
    await restartGroup(family, () => Promise.all(upTo(1_000).map(() => relay.doSend(pass).then(() => sent++))));
    await family.clock.advance(500);
    assertLess(sent, 510);
    await family.clock.advance(600);
    assertEquals(family.handled, upTo(1_000));
  }
});

test("a tell of started that exceeds maxWaiting fails after 30 s, and the log names its cycle", async () => {
  using log = recordLog();
  await using family = new Family();
  await restartGroup(family, () => family.tell("worker", 2), { maxWaiting: 1 });
  await family.clock.advance(30_000);
  assertEquals({ results: family.results, handled: family.handled }, { results: ["sent", "full"], handled: [0] });
  assertStringIncludes(log.records[0]!.message, "/parent/older -> /parent/worker");
});

test("a child without a stop timeout ends although it tells its restarting parent in a long loop", async () => {
  await using family = new Family();
  await family.start({ child: { stopTimeout: Infinity } });
  await family.crash();
  await family.run("child", () => family.tell("parent", 100));
  await family.clock.advance(5_000);
  assertEquals(family.handled, upTo(100));
});

// The remedies of the manual's known limits.

test("a long loop that passes ctx.signal does not delay a restart, even if its receiver is stuck", async () => {
  for (const receiver of ["parent", "stuck"]) {
    await using family = new Family();
    family.addrs.set("stuck", await family.spawn("stuck", {}, { capacity: 1 }));
    await family.run("stuck", hang);
    await family.start(childrenOf(1));
    await family.crash();
    await family.run("child0", async ({ signal }) => {
      while (await family.addrs.get(receiver)!.doSend(nothing, { signal }) === "sent");
    });
    await family.clock.advance(10);
    assertEquals(family.log, ["-child0", "-parent", "+parent", "+child0"]);
  }
});

test("with stopOrder together, the stop timeouts of stuck children do not add up", async () => {
  await using family = new Family();
  await family.start(childrenOf(3), { stopOrder: "together" });
  await family.crash();
  for (const n of upTo(3)) await family.run(`child${n}`, hang);
  await family.clock.advance(5_010);
  assertEquals(family.log.slice(0, 2), ["-parent", "+parent"]);
});

test("stopChild and terminated end a child that waits for its parent's mailbox, without a delay", async () => {
  await using family = new Family();
  await family.start(childrenOf(1));
  await family.run("parent", (ctx) => ctx.sleep(10).then(() => ctx.stopChild(family.addrs.get("child0")!)));
  await family.run("child0", () => family.tell("parent", 20));
  await family.clock.advance(10);
  assertEquals(family.log, ["-child0", "parent heard /parent/child0 stopped"]);
});

test("a member may ask, await and flood a younger sibling in a handler that started has scheduled", async () => {
  await using family = new Family();
  const connect = act(async () => {
    await family.addrs.get("worker")!.ready;
    await family.addrs.get("worker")!.send(nothing);
    await family.tell("worker", 100);
  });
  const started = (ctx: Context<Do>) => ctx.restarts > 0 && ctx.runLater(0, connect);
  const members = { first: { script: { started } }, worker: { capacity: 1, strategy } };
  await family.start(members, { children: "one-for-all" });
  await family.crash("worker");
  await family.clock.advance(10);
  assertEquals(family.handled, upTo(100));
});

/** A group of an older sibling, a connection that fails after 10 ms, and a worker. */
async function failingGroup(worker: Script = {}): Promise<Family> {
  const family = new Family();
  const children = { older: { strategy }, connection: { strategy }, worker: { strategy, script: worker } };
  await family.start(children, { children: "one-for-all" });
  await family.run("connection", (ctx) => ctx.sleep(10).then(boom));
  return family;
}

/** Asks a member of the family, and notes the outcome in its results. */
async function askOf(family: Family, name: string, message: Do = nothing): Promise<void> {
  const outcome = await family.addrs.get(name)!.send(message).then(() => "answered", ({ outcome }) => outcome);
  family.results.push(`${name} ${outcome}`);
}

test("an ask that keeps a sibling from ending fails at once in a group restart", async () => {
  await using family: Family = await failingGroup({ stopped: () => askOf(family, "connection") });
  for (const name of ["older", "worker"]) await family.run(name, () => askOf(family, "connection"));
  await family.clock.advance(10);
  assertEquals(family.results, Array(3).fill("connection not-delivered"));
  assertEquals(family.take().slice(-3), ["+older", "+connection", "+worker"]);
});

test("an ask that holds up a group restart fails even if a sibling or a child makes it", async () => {
  for (const isChild of [false, true]) {
    await using family = await failingGroup();
    const relayed = act(() => askOf(family, "connection"));
    await family.run(
      "worker",
      (ctx) => isChild ? ctx.spawnChild(() => new Scripted()).trySend(relayed) : askOf(family, "older", relayed),
    );
    await family.clock.advance(10);
    assertEquals(family.results, ["connection not-delivered", ...isChild ? [] : ["older answered"]]);
    assertEquals(family.take().at(-1), "+worker");
  }
});

test("asks that hold up no group restart are answered after it", async () => {
  await using family: Family = await failingGroup({ stopped: () => family.pause(50) });
  family.addrs.set("outsider", await family.spawn("outsider"));
  await family.run("outsider", () => askOf(family, "connection"));
  await family.run("worker", () => void askOf(family, "connection"));
  await family.clock.advance(100);
  assertEquals(family.results, Array(2).fill("connection answered"));
});

test("a group restart does not fail the ask of an outsider that a member waits for", async () => {
  await using family = await failingGroup();
  family.addrs.set("outsider", await family.spawn("outsider"));
  await family.run("outsider", () => askOf(family, "connection"));
  await family.run("worker", () => Promise.race([askOf(family, "outsider"), family.pause(50)]));
  await family.clock.advance(100);
  assertEquals(family.results, ["connection answered", "outsider answered"]);
});

test("a member that starts may ask a younger sibling without awaiting the reply", async () => {
  await using family = new Family();
  const started = (ctx: Context<Do>) => {
    if (ctx.restarts > 0) askOf(family, "younger");
    return ctx.restarts > 0 ? ctx.sleep(20) : undefined;
  };
  await family.start({ older: { strategy, script: { started } }, younger: { strategy } }, { children: "one-for-all" });
  await family.run("younger", boom);
  await family.clock.advance(100);
  assertEquals(family.results, ["younger answered"]);
});

for (const way of ["stop", "drain", "closed"]) {
  test(`a handler that awaits its child's end by ${way} releases the child's tells to it`, async () => {
    await using family = new Family();
    await family.start({ child: {} });
    const child = family.addrs.get("child")!;
    await family.run("parent", async (ctx) => {
      await ctx.sleep(10);
      if (way !== "closed") return await ctx.system.stop(child, { drain: way === "drain" });
      ctx.stopChild(child);
      await child.closed;
    });
    await family.run("child", () => family.tell("parent", 20));
    assertEquals(family.results, ["sent"]);
    await family.clock.advance(10);
    assertEquals({ hook: family.take()[0], handled: family.handled }, { hook: "-child", handled: upTo(20) });
  });
}

test("a handler that awaits the end of a living child leaves the child's tells their backpressure", async () => {
  await using family = new Family();
  await family.start({ child: {} });
  await family.run("parent", () => Promise.race([family.addrs.get("child")!.closed, family.pause(1_000)]));
  await family.run("child", () => family.tell("parent", 20));
  await family.clock.advance(500);
  assertEquals(family.results, ["sent"]);
});

test("a handler that awaits its child's drain releases a grandchild's tells to it", async () => {
  await using family = new Family();
  await family.start({ middle: { script: parentOf([], family.addrs, childrenOf(1)) } });
  await family.run("parent", async (ctx) => {
    await ctx.sleep(10);
    await ctx.system.stop(family.addrs.get("middle")!, { drain: true });
  });
  await family.run("child0", () => family.tell("parent", 20));
  assertEquals(family.results, ["sent"]);
  await family.clock.advance(10);
  assertEquals(family.handled, upTo(20));
});

test("a grandchild's tells are also released if they begin during the drain that their receiver awaits", async () => {
  await using family = new Family();
  await family.start({ middle: { script: parentOf([], family.addrs, childrenOf(3)) } });
  const tellSoon = () => family.pause(10).then(() => family.tell("parent", 5, { timeout: 1_000 }));
  for (const n of upTo(3)) await family.run(`child${n}`, tellSoon);
  await family.run("parent", (ctx) => ctx.system.stop(family.addrs.get("middle")!, { drain: true }));
  await family.clock.advance(10);
  assertEquals(family.handled.length, 15);
});

test("a handler that begins its own parent's drain leaves a sibling's tells their backpressure", async () => {
  await using family = new Family();
  await family.start({ busy: { capacity: 1 }, sibling: {} });
  await family.run("busy", async (ctx) => {
    await family.pause(10);
    ctx.system.stop(family.addrs.get("parent")!, { drain: true });
    await family.pause(1_000);
  });
  await family.run("sibling", () => family.tell("busy", 20));
  await family.clock.advance(500);
  assertEquals(family.results, ["sent"]);
  await family.clock.advance(1_000);
});

test("a handler that awaits a drain leaves the tells of actors outside of it their backpressure", async () => {
  await using family = new Family();
  await family.start({ drained: {}, other: {} });
  await family.run("drained", () => family.pause(1_000));
  await family.run("parent", (ctx) => ctx.system.stop(family.addrs.get("drained")!, { drain: true }));
  await family.run("other", () => family.tell("parent", 20));
  await family.clock.advance(500);
  assertEquals(family.results, ["sent"]);
  await family.clock.advance(1_000);
});

test("a grandchild's ask to a handler that has begun a drain is not taken for a cycle", async () => {
  await using family = new Family();
  await family.start({ middle: { script: parentOf([], family.addrs, childrenOf(1)) } });
  await family.run("parent", async (ctx) => {
    await family.pause(10);
    ctx.system.stop(family.addrs.get("middle")!, { drain: true });
    await family.pause(1_000);
  });
  await family.run("parent", () => {});
  let text = "";
  const askParent = () => family.addrs.get("parent")!.send(nothing, { timeout: 100 });
  await family.run("child0", () => askParent().catch((error) => text = error.message));
  await family.clock.advance(2_000);
  assertEquals([text.includes("within 100 ms"), text.includes("cycle")], [true, false], text);
});
