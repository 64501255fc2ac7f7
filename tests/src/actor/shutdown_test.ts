// A shutdown, or the drain of one actor, first lets the actors finish their work, and then stops them.

import { assertEquals, assertLess, assertMatch, assertRejects, assertThrows } from "@std/assert";
import {
  ActorSystem,
  type Addr,
  type Context,
  LateReply,
  MailboxClosedError,
  MethodActor,
  replyStream,
  SupervisorStrategy,
  SystemClosedError,
} from "../../../mod.ts";
import { cellOf } from "../../../src/actor/runtime/sending/sending.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { test } from "../../support/pure.ts";
import { act, boom, type Do, hang, parentOf, Scripted, Stage } from "../../support/scripted.ts";
import { recordLog } from "../../support/recorded_log.ts";

const nothing = act(() => {});

/** Advances the clock until `ending` has resolved, and returns the virtual time that it took. */
async function durationOf({ clock }: Stage, ending: Promise<void>): Promise<number> {
  const start = clock.now();
  const endedAt = ending.then(() => clock.now());
  await clock.advance(600_000);
  return await endedAt - start;
}

/** Counts jobs that each take some virtual time. */
class Jobs {
  done = 0;

  of(ms: number): Do {
    return act((ctx) => ctx.sleep(ms).then(() => this.done++));
  }

  queue(addr: Addr<Do>, count: number, ms: number): void {
    for (let n = 0; n < count; n++) addr.doSend(this.of(ms));
  }
}

/** A wait that ignores `ctx.signal`. */
function pause({ clock }: Stage, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.schedule(ms, resolve));
}

function endless(): ReadableStream<number> {
  return new ReadableStream({ pull: (controller) => controller.enqueue(0) });
}

/** The two drains, of an actor that is the only one at the top level. */
const DRAINS: Record<string, (stage: Stage, root: Addr<Do>, timeout?: number) => Promise<void>> = {
  "shutdown()": ({ system }, _root, timeout) => system.shutdown({ timeout }),
  "stop({ drain: true })": ({ system }, root, timeout) => system.stop(root, { drain: true, timeout }),
};

for (const [call, drain] of Object.entries(DRAINS)) {
  test(`${call} handles the tells to a later sibling and to the parent, through full mailboxes`, async () => {
    await using stage = new Stage();
    const jobs = new Jobs();
    const addrs = new Map<string, Addr<Do>>();
    const children = { parser: { capacity: 2 }, writer: { capacity: 2 } };
    const root = await stage.spawn("root", parentOf([], addrs, children), { capacity: 2 });
    const write = act(() => root.doSend(jobs.of(10)));
    for (let n = 0; n < 30; n++) addrs.get("parser")!.doSend(act(() => addrs.get("writer")!.doSend(write)));
    await stage.clock.settle();
    const ms = await durationOf(stage, drain(stage, root));
    assertEquals({ ms, done: jobs.done, reports: stage.unobserved }, { ms: 300, done: 30, reports: [] });
  });

  test(`${call} restarts an actor that fails, and waits for its backoff`, async () => {
    await using stage = new Stage();
    const jobs = new Jobs();
    const strategy = SupervisorStrategy.restart(3, 10_000, { backoff: 200 });
    const root = await stage.spawn("root", parentOf([], new Map(), { child: {} }), { strategy });
    root.trySend(act(boom));
    const reply = root.send(act(() => "answered"));
    jobs.queue(root, 5, 10);
    const ms = await durationOf(stage, drain(stage, root));
    assertEquals({ ms, done: jobs.done, reply: await reply }, { ms: 250, done: 5, reply: "answered" });
  });

  test(`${call} ends although the actor with the backlog never starts`, async () => {
    await using stage = new Stage();
    const strategy = SupervisorStrategy.restart(1_000, 1_000, { backoff: 100 });
    const root = await stage.spawn("root", { started: boom }, { strategy });
    root.trySend(nothing);
    assertEquals(await durationOf(stage, drain(stage, root)), 10_000);
  });

  test(`${call} waits for piped work, and for a LateReply that a timer resolves`, async () => {
    await using stage = new Stage();
    const root = await stage.spawn("root");
    const reply = root.send(act((ctx) => {
      const late = new LateReply<string>();
      ctx.runLater(100, act(() => late.resolve("answered")));
      return late;
    }));
    root.trySend(act((ctx) => ctx.pipeToSelf(ctx.sleep(200), () => act(() => stage.log.push("piped")))));
    const ms = await durationOf(stage, drain(stage, root));
    assertEquals(
      { ms, reply: await reply, log: stage.log },
      { ms: 200, reply: "answered", log: ["+root", "piped", "-root"] },
    );
  });

  test(`${call} reports the piped work that it has to abort`, async () => {
    await using stage = new Stage();
    const root = await stage.spawn("root");
    await root.send(act((ctx) => {
      const { promise, reject } = Promise.withResolvers<void>();
      ctx.signal.addEventListener("abort", () => reject(ctx.signal.reason));
      ctx.pipeToSelf(promise, () => nothing);
    }));
    assertEquals(await durationOf(stage, drain(stage, root)), 5_000);
    assertMatch(`${stage.unobserved.map(({ error }) => error)}`, /: 1 message \(piped result\) was dropped, because/);
  });

  test(`${call} ends as soon as a LateReply is resolved from outside a handler`, async () => {
    await using stage = new Stage();
    const root = await stage.spawn("root");
    const late = new LateReply<string>();
    const reply = root.send(act(() => late));
    stage.clock.schedule(70, () => late.resolve("answered"));
    const ms = await durationOf(stage, drain(stage, root));
    assertEquals({ ms, reply: await reply }, { ms: 70, reply: "answered" });
  });

  test(`${call} pauses a stream and an interval that keep another actor busy`, async () => {
    await using stage = new Stage();
    const jobs = new Jobs();
    const addrs = new Map<string, Addr<Do>>();
    const feed = () => addrs.get("sink")!.doSend(jobs.of(10));
    const started = (ctx: Context<Do>) => {
      ctx.addStream(endless(), { item: feed });
      ctx.runInterval(1, act(feed));
    };
    const children = { sink: { capacity: 2 }, source: { script: { started } } };
    const root = await stage.spawn("root", parentOf([], addrs, children));
    await stage.clock.advance(100);
    assertLess(await durationOf(stage, drain(stage, root)), 100);
    assertEquals(stage.unobserved, []);
  });

  test(`${call} resumes a paused stream into which a handler writes`, async () => {
    await using stage = new Stage();
    const jobs = new Jobs();
    const addrs = new Map<string, Addr<Do>>();
    const root = await stage.spawn("root", parentOf([], addrs, { reader: {}, writer: {} }));
    const { readable, writable } = new TransformStream<number, number>();
    const writer = writable.getWriter();
    await addrs.get("reader")!.send(act((ctx) => void ctx.addStream(readable, { item: () => void jobs.done++ })));
    for (let n = 0; n < 20; n++) addrs.get("writer")!.trySend(act(() => writer.write(n).then(() => pause(stage, 1))));
    const ms = await durationOf(stage, drain(stage, root));
    assertEquals({ done: jobs.done, reports: stage.unobserved }, { done: 20, reports: [] });
    assertLess(ms, 2_100);
  });

  test(`${call} does not resume the interval of an actor whose own handler is slow`, async () => {
    await using stage = new Stage();
    const jobs = new Jobs();
    const root = await stage.spawn("root", { started: (ctx) => void ctx.runInterval(100, jobs.of(3_000)) });
    await stage.clock.advance(100);
    assertEquals({ ms: await durationOf(stage, drain(stage, root)), done: jobs.done }, { ms: 3_000, done: 1 });
  });

  test(`${call} lets a child's paused timer run once its parent owes a reply`, async () => {
    await using stage = new Stage();
    const addrs = new Map<string, Addr<Do>>();
    const late = new LateReply<string>();
    const root = await stage.spawn("root", parentOf([], addrs, { child: {} }));
    await addrs.get("child")!.send(act((ctx) => void ctx.runLater(10, act(() => late.resolve("answered")))));
    root.trySend(act((ctx) => ctx.sleep(50)));
    const reply = root.send(act(() => late));
    const ms = await durationOf(stage, drain(stage, root));
    assertEquals({ ms, reply: await reply }, { ms: 50, reply: "answered" });
  });

  test(`${call} waits for a first start like for a pipe, unless that has hung for 10 s`, async () => {
    using _log = recordLog();
    const children = { connecting: { script: { started: (ctx: Context<Do>) => ctx.sleep(60_000) } } };
    for (const { ageMs, expectedMs } of [{ ageMs: 0, expectedMs: 5_000 }, { ageMs: 10_000, expectedMs: 0 }]) {
      await using stage = new Stage();
      const root = await stage.spawn("root", parentOf(stage.log, new Map(), children));
      await stage.clock.advance(ageMs);
      const ms = await durationOf(stage, drain(stage, root));
      const hooks = stage.log.filter((entry) => entry.startsWith("-"));
      assertEquals({ ms, hooks }, { ms: expectedMs, hooks: ["-connecting", "-root"] });
    }
  });

  test(`${call} waits for a LateReply and a reply stream, whatever the timeout of their asks`, async () => {
    await using stage = new Stage();
    const root = await stage.spawn("root");
    const late = new LateReply<string>();
    const reply = root.send(act(() => late), { timeout: Infinity });
    stage.clock.schedule(1_000, () => late.resolve("answered"));
    const stream = await root.send(act((ctx) => replyStream(ctx, () => [1, 2, 3]))) as ReadableStream<number>;
    const chunks: number[] = [];
    // The reader pauses, so no read is pending for most of the time.
    stream.pipeTo(new WritableStream({ write: (chunk) => pause(stage, 1_000).then(() => void chunks.push(chunk)) }));
    await stage.clock.settle();
    await durationOf(stage, drain(stage, root));
    assertEquals({ reply: await reply, chunks }, { reply: "answered", chunks: [1, 2, 3] });
  });

  test(`${call} cuts off a long poll and an endless reply stream after half of the timeout, and logs them`, async () => {
    using log = recordLog();
    await using stage = new Stage();
    const root = await stage.spawn("root");
    const poll = assertRejects(() => root.send(act(() => new LateReply()), { timeout: 60_000 }));
    const stream = await root.send(act((ctx) => replyStream(ctx, () => new ReadableStream()))) as ReadableStream;
    const read = assertRejects(() => stream.getReader().read());
    await stage.clock.settle();
    assertEquals(await durationOf(stage, drain(stage, root)), 5_000);
    await Promise.all([poll, read]);
    assertEquals(log.records.map(({ code }) => code), ["reply-cut-off", "reply-cut-off"]);
  });

  test(`${call} ends at once if ctx.stopping ends the long polls`, async () => {
    await using stage = new Stage();
    const addrs = new Map<string, Addr<Do>>();
    const root = await stage.spawn("root", parentOf([], addrs, { child: {} }));
    const untilStop = ({ stopping }: Context<Do>) =>
      new Promise<never>((_, reject) => stopping.addEventListener("abort", () => reject(stopping.reason)));
    const poll = addrs.get("child")!.send(act((ctx) => {
      const late = new LateReply<boolean>();
      ctx.stopping.addEventListener("abort", () => late.resolve(ctx.signal.aborted));
      return late;
    }));
    await root.send(act((ctx) => ctx.pipeToSelf(untilStop(ctx), () => act(boom), () => act(boom))));
    const ms = await durationOf(stage, drain(stage, root));
    assertEquals({ ms, wasAborted: await poll, reports: stage.unobserved }, { ms: 0, wasAborted: false, reports: [] });
  });

  test(`${call} shows ctx.stopping to a handler that reads it first during the drain`, async () => {
    await using stage = new Stage();
    const addrs = new Map<string, Addr<Do>>();
    const root = await stage.spawn("root", parentOf([], addrs, { child: {} }));
    const seen = addrs.get("child")!.send(act((ctx) => ctx.sleep(10).then(() => ctx.stopping.aborted)));
    await durationOf(stage, drain(stage, root));
    assertEquals(await seen, true);
  });

  test(`${call} stops an actor whose started hook gives up at ctx.stopping, and does not start it again`, async () => {
    await using stage = new Stage();
    let starts = 0;
    const started = async ({ stopping }: Context<Do>) => {
      starts++;
      await new Promise((resolve) => stopping.addEventListener("abort", resolve));
      stopping.throwIfAborted();
    };
    const root = await stage.spawn("root", { started });
    root.trySend(nothing);
    assertEquals({ ms: await durationOf(stage, drain(stage, root)), starts }, { ms: 0, starts: 1 });
  });

  test(`${call} keeps an interval running for the work that needs it, also through a busy actor`, async () => {
    await using stage = new Stage();
    const jobs = new Jobs();
    const renewals = new Jobs();
    const addrs = new Map<string, Addr<Do>>();
    const query = (job: Do) => act(() => addrs.get("database")!.send(job));
    const started = (ctx: Context<Do>) => void ctx.runInterval(500, query(renewals.of(1)));
    const children = { database: {}, lease: { script: { started } }, a: {}, b: {}, c: {} };
    const root = await stage.spawn("root", parentOf([], addrs, children));
    for (const name of ["a", "b", "c"]) for (let n = 0; n < 20; n++) addrs.get(name)!.trySend(query(jobs.of(70)));
    await durationOf(stage, drain(stage, root));
    assertEquals({ jobs: jobs.done, renewals: renewals.done }, { jobs: 60, renewals: 8 });
  });

  test(`${call} keeps an actor's interval running for its own piped work`, async () => {
    await using stage = new Stage();
    const renewals = new Jobs();
    const root = await stage.spawn("root", { started: (ctx) => void ctx.runInterval(700, renewals.of(0)) });
    root.trySend(act((ctx) => ctx.pipeToSelf(pause(stage, 3_000), () => nothing)));
    const ms = await durationOf(stage, drain(stage, root));
    assertEquals({ ms, renewals: renewals.done }, { ms: 3_000, renewals: 4 });
  });

  test(`${call} finishes the pipes of a stream that a long poll has kept running`, async () => {
    await using stage = new Stage();
    const items = { read: 0, saved: 0 };
    const ticks = new ReadableStream(
      { pull: (out) => pause(stage, 70).then(() => out.enqueue(0)) },
      { highWaterMark: 0 },
    );
    const save = (ctx: Context<Do>) => {
      items.read++;
      ctx.pipeToSelf(pause(stage, 200), () => act(() => items.saved++));
    };
    const reader = { script: { started: (ctx: Context<Do>) => void ctx.addStream(ticks, { item: () => save(ctx) }) } };
    const root = await stage.spawn("root", parentOf([], new Map(), { reader }));
    root.trySend(act((ctx) => ctx.pipeToSelf(hang(), () => nothing)));
    await stage.clock.advance(1_000);
    assertLess(await durationOf(stage, drain(stage, root)), 5_500);
    assertEquals(items.saved, items.read);
  });

  test(`${call} gives a loop that checks ctx.signal the time to end, and runs its hook`, async () => {
    await using stage = new Stage();
    const root = await stage.spawn("root");
    root.trySend(act(async (ctx) => {
      while (!ctx.signal.aborted) await pause(stage, 2_000);
    }));
    const ms = await durationOf(stage, drain(stage, root));
    // A drain without a timeout gives each handler 10 s, and a shutdown the half of its timeout.
    const endMs = call === "shutdown()" ? 6_000 : 10_000;
    assertEquals({ ms, log: stage.log }, { ms: endMs, log: ["+root", "-root"] });
  });

  test(`${call} gives a handler the stopTimeout of its actor, unless the call has a timeout`, async () => {
    using _log = recordLog();
    for (const [timeout, done] of [[undefined, 1], [10_000, 0]] as const) {
      await using stage = new Stage();
      const jobs = new Jobs();
      const root = await stage.spawn("root", {}, { stopTimeout: 60_000 });
      jobs.queue(root, 1, 59_000);
      await durationOf(stage, drain(stage, root, timeout));
      assertEquals(jobs.done, done);
    }
  });

  test(`${call} logs what it waits for after 10 s, and a second call shortens its deadline`, async () => {
    using log = recordLog();
    await using stage = new Stage();
    const root = await stage.spawn("root");
    root.trySend(act(hang));
    const ending = drain(stage, root, Infinity);
    await stage.clock.advance(60_000);
    assertMatch(`${log.records.map(({ code, message }) => [code, message])}`, /^slow-stop,.* a handler of \/root$/);
    drain(stage, root, 1_000);
    assertEquals(await durationOf(stage, ending), 750);
  });

  test(`${call} lets started register its actor, and runs the hooks of an actor that was just spawned`, async () => {
    await using stage = new Stage();
    const jobs = new Jobs();
    const started = async (ctx: Context<Do>) => {
      await ctx.sleep(50);
      ctx.system.register("database", ctx.address);
      ctx.spawnChild(() => new Scripted({ stopped: () => stage.log.push("child stopped") }));
    };
    const root = stage.system.spawn(() => new Scripted({ started }));
    jobs.queue(root, 3, 0);
    await durationOf(stage, drain(stage, root));
    assertEquals({ done: jobs.done, log: stage.log }, { done: 3, log: ["child stopped"] });
  });

  test(`${call} gives up hung handlers together, so that the other actors can save`, async () => {
    await using stage = new Stage();
    const addrs = new Map<string, Addr<Do>>();
    const save = { script: { stopped: () => pause(stage, 20).then(() => stage.log.push("saved")) } };
    const root = await stage.spawn("root", parentOf([], addrs, { a: save, b: {}, c: {}, d: {}, e: save }));
    for (const name of ["b", "c", "d"]) addrs.get(name)!.trySend(act(hang));
    addrs.get("e")!.trySend(act((ctx) => ctx.sleep(60_000)));
    const ms = await durationOf(stage, drain(stage, root, 10_000));
    assertEquals({ ms, saves: stage.log.filter((entry) => entry === "saved").length }, { ms: 7_520, saves: 2 });
  });

  test(`${call} keeps an actor with a short stopTimeout while others work, and abandons it when its time is over`, async () => {
    await using stage = new Stage();
    const jobs = new Jobs();
    const addrs = new Map<string, Addr<Do>>();
    const children = { worker: { stopTimeout: 0 }, hung: { stopTimeout: 0 } };
    const root = await stage.spawn("root", parentOf([], addrs, children));
    addrs.get("hung")!.trySend(act(hang));
    for (let n = 0; n < 10; n++) root.trySend(act(() => addrs.get("worker")!.send(jobs.of(50))));
    await stage.clock.advance(10);
    const ms = await durationOf(stage, drain(stage, root));
    assertEquals({ ms, done: jobs.done }, { ms: call === "shutdown()" ? 5_000 : 10_000, done: 10 });
  });

  test(`${call} gives slow handlers the time of a long timeout`, async () => {
    await using stage = new Stage();
    const jobs = new Jobs();
    const root = await stage.spawn("root");
    jobs.queue(root, 6, 8_000);
    const ms = await durationOf(stage, drain(stage, root, 70_000));
    assertEquals({ ms, done: jobs.done }, { ms: 48_000, done: 6 });
  });

  test(`${call} with Infinity finishes a long backlog that a parent passes on to its child`, async () => {
    await using stage = new Stage();
    const jobs = new Jobs();
    const addrs = new Map<string, Addr<Do>>();
    const root = await stage.spawn("root", parentOf([], addrs, { worker: {} }));
    const job = act((ctx) => ctx.sleep(1_000).then(() => root.doSend(jobs.of(0))));
    const pass = act((ctx) => ctx.sleep(10).then(() => addrs.get("worker")!.doSend(job)));
    for (let n = 0; n < 20; n++) root.trySend(pass);
    await durationOf(stage, drain(stage, root, Infinity));
    assertEquals(jobs.done, 20);
  });
}

test("stop({ drain: true }) without a timeout finishes a long backlog, but not an endless loop", async () => {
  using _log = recordLog();
  await using stage = new Stage();
  const jobs = new Jobs();
  const addrs = new Map<string, Addr<Do>>();
  const root = await stage.spawn("root", parentOf([], addrs, { worker: {}, looper: {} }));
  const loop: Do = act((ctx) => ctx.sleep(100).then(() => ctx.address.trySend(loop)));
  addrs.get("looper")!.trySend(loop);
  const job = act((ctx) => ctx.sleep(3_000).then(() => root.doSend(jobs.of(0))));
  for (let n = 0; n < 8; n++) addrs.get("worker")!.trySend(job);
  // After the backlog of 24 s, the loop gets half of the default timeout.
  assertLess(await durationOf(stage, stage.system.stop(root, { drain: true })), 29_200);
  assertEquals(jobs.done, 8);
});

test("shutdown() stops neighbours of one class together in its last quarter, before an older actor", async () => {
  await using stage = new Stage();
  let saved = 0;
  const database = await stage.spawn("database");
  class Session extends MethodActor {
    override async stopped(): Promise<void> {
      await pause(stage, 200);
      await database.send(act(() => saved++));
    }
  }
  for (let n = 0; n < 100; n++) stage.system.spawn(() => new Session());
  await stage.clock.settle();
  assertEquals({ ms: await durationOf(stage, stage.system.shutdown()), saved }, { ms: 7_800, saved: 100 });
});

test("shutdown() lets an outside tell join the backlog of an actor that owes a reply", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const reply = new LateReply<string>();
  const answer = addr.send(act(() => reply), { timeout: Infinity });
  new Jobs().queue(addr, 5, 100);
  await stage.clock.advance(10);
  const ended = stage.system.shutdown();
  assertEquals(addr.trySend(act(() => reply.resolve("paid"))), "sent");
  await durationOf(stage, ended);
  assertEquals(await answer, "paid");
});

test("shutdown() refuses an outside sender that adds to a backlog, but not one that an idle actor can take", async () => {
  await using stage = new Stage();
  const busy = await stage.spawn("busy");
  const idle = await stage.spawn("idle");
  new Jobs().queue(busy, 3, 100);
  await stage.clock.settle();
  const ending = stage.system.shutdown();
  assertEquals({ busy: busy.trySend(nothing), idle: idle.trySend(nothing) }, { busy: "closed", idle: "sent" });
  await durationOf(stage, ending);
});

test("shutdown() handles each accepted message of a caller that never stops", async () => {
  await using stage = new Stage();
  const jobs = new Jobs();
  const addr = await stage.spawn("a", {}, { capacity: 8 });
  let sent = 0;
  const calling = (async () => {
    while (await addr.doSend(jobs.of(10)) === "sent") sent++;
  })();
  assertLess(await durationOf(stage, stage.system.shutdown()), 5_200);
  await calling;
  assertEquals(jobs.done, sent);
});

test("shutdown() does not go through an actor's open asks for each of them that settles", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const lates = Array.from({ length: 200 }, () => new LateReply<string>());
  const replies = lates.map((late, n) => addr.send(act(() => late), n < 100 ? { timeout: 60_000 } : {}));
  await stage.clock.settle();
  const asks = cellOf(addr)!.mailbox.openAsks!;
  const iterate = asks[Symbol.iterator].bind(asks);
  let passes = 0;
  asks[Symbol.iterator] = () => (passes++, iterate());
  stage.clock.schedule(70, () => lates.forEach((late) => late.resolve("answered")));
  assertEquals(await durationOf(stage, stage.system.shutdown()), 70);
  assertEquals(new Set(await Promise.all(replies)), new Set(["answered"]));
  assertLess(passes, 10);
});

test("shutdown() ends if it begins at a fraction of a millisecond", async () => {
  await using stage = new Stage();
  const jobs = new Jobs();
  await stage.clock.advance(24.1);
  jobs.queue(await stage.spawn("a"), 2, 1_000);
  await durationOf(stage, stage.system.shutdown());
  assertEquals(jobs.done, 2);
});

test("shutdown() keeps time for the stopped hooks if the backlog is too long", async () => {
  await using stage = new Stage();
  const jobs = new Jobs();
  await stage.spawn("journal", { stopped: () => pause(stage, 1_000).then(() => stage.log.push("saved")) });
  jobs.queue(await stage.spawn("worker"), 100, 900);
  const ms = await durationOf(stage, stage.system.shutdown());
  assertEquals({ ms, done: jobs.done, last: stage.log.at(-1) }, { ms: 8_500, done: 8, last: "saved" });
  assertMatch(`${stage.unobserved.at(-1)!.error}`, /91 tells .* the drain ran out of time/);
});

test("shutdown() does not wait for an endless loop of restarts", async () => {
  const system = new ActorSystem({ onUnobservedFailure: () => {} });
  system.spawn(() => new Scripted({ started: boom }), { strategy: SupervisorStrategy.restart(Infinity, 1) });
  await system.clock.yield();
  const start = system.clock.now();
  await system.shutdown();
  assertLess(system.clock.now() - start, 4_000);
});

test("shutdown() handles the message that an asker sends right after its reply", async () => {
  await using stage = new Stage();
  const jobs = new Jobs();
  const addr = await stage.spawn("a");
  const askTwice = async () => {
    await addr.send(jobs.of(10));
    for (let hop = 0; hop < 20; hop++) await undefined;
    await addr.send(jobs.of(10));
  };
  await Promise.all([askTwice(), durationOf(stage, stage.system.shutdown())]);
  assertEquals(jobs.done, 2);
});

test("shutdown() lets a handler spawn actors until the actors stop", async () => {
  await using stage = new Stage();
  const jobs = new Jobs();
  const spawn = () => stage.system.spawn(() => new Scripted());
  const addr = await stage.spawn("a", { stopped: () => assertThrows(spawn, SystemClosedError) });
  addr.trySend(act((ctx) => ctx.sleep(10).then(() => spawn().doSend(jobs.of(10)))));
  await durationOf(stage, stage.system.shutdown());
  assertEquals({ done: jobs.done, reports: stage.unobserved }, { done: 1, reports: [] });
});

test("shutdown() that a handler calls lets that handler still send", async () => {
  await using stage = new Stage();
  const jobs = new Jobs();
  const first = await stage.spawn("first");
  const last = await stage.spawn("last");
  first.trySend(act((ctx) => {
    ctx.system.shutdown();
    last.trySend(jobs.of(10));
  }));
  await stage.clock.advance(100);
  assertEquals({ done: jobs.done, actors: stage.system.actors }, { done: 1, actors: [] });
});

test("stop({ drain: true }) refuses outside senders at once, also those that wait for space", async () => {
  await using stage = new Stage();
  const jobs = new Jobs();
  const addr = await stage.spawn("a", {}, { capacity: 1 });
  const other = await stage.spawn("other");
  jobs.queue(addr, 2, 10);
  await stage.clock.settle();
  const waiting = addr.doSend(nothing);
  const stopped = stage.system.stop(addr, { drain: true });
  await assertRejects(() => addr.send(nothing), MailboxClosedError);
  assertEquals(
    { isAlive: addr.isAlive, waiting: await waiting, fromActor: await other.send(act(() => addr.trySend(nothing))) },
    { isAlive: false, waiting: "closed", fromActor: "closed" },
  );
  await durationOf(stage, stopped);
  assertEquals(jobs.done, 2);
});

test("stop({ drain: true }) leaves a child's handler its own stopTimeout after the deadline", async () => {
  await using stage = new Stage();
  const addrs = new Map<string, Addr<Do>>();
  const root = await stage.spawn("root", parentOf(stage.log, addrs, { child: {} }), { stopTimeout: 100 });
  addrs.get("child")!.trySend(act(() => pause(stage, 2_000)));
  stage.take();
  await durationOf(stage, stage.system.stop(root, { drain: true }));
  assertEquals(stage.log, ["-child", "-root"]);
});

test("stop({ drain: true }) keeps a child with slow handlers while its parent has work", async () => {
  await using stage = new Stage();
  const jobs = new Jobs();
  const addrs = new Map<string, Addr<Do>>();
  const root = await stage.spawn("root", parentOf([], addrs, { child: {} }));
  for (let n = 0; n < 5; n++) root.trySend(act(() => addrs.get("child")!.send(jobs.of(20_000), { timeout: 60_000 })));
  const ms = await durationOf(stage, stage.system.stop(root, { drain: true, timeout: Infinity }));
  assertEquals({ ms, done: jobs.done }, { ms: 100_000, done: 5 });
});

test("await using handles each accepted tell in real time", async () => {
  let done = 0;
  {
    await using system = new ActorSystem();
    const addr = system.spawn(() => new Scripted());
    const job = act(() => new Promise((resolve) => setTimeout(resolve, 1)).then(() => done++));
    for (let n = 0; n < 20; n++) await addr.doSend(job);
  }
  assertEquals(done, 20);
});

test("await using drops only the work that waits for a ManualClock that nobody advances", async () => {
  const jobs = new Jobs();
  const log: string[] = [];
  {
    await using system = new ActorSystem({ clock: new ManualClock(), onUnobservedFailure: () => {} });
    jobs.queue(system.spawn(() => new Scripted({ stopped: () => log.push("stopped") })), 3, 1_000);
    system.spawn(() => new Scripted()).trySend(act(() => log.push("handled")));
  }
  assertEquals({ done: jobs.done, log }, { done: 0, log: ["handled", "stopped"] });
});

test("await using abandons a hung handler under a ManualClock that nobody advances (heavy)", async () => {
  let addr: Addr<Do>;
  {
    await using system = new ActorSystem({ clock: new ManualClock(), onUnobservedFailure: () => {} });
    addr = system.spawn(() => new Scripted());
    addr.trySend(act(hang));
  }
  assertEquals((await addr.closed).reason, "abandoned");
});

test("an explicit drain under a ManualClock waits for a test that advances it later", async () => {
  await using stage = new Stage();
  const jobs = new Jobs();
  jobs.queue(await stage.spawn("a"), 3, 10);
  const ending = stage.system.shutdown({ drain: true });
  await new Promise((resolve) => setTimeout(resolve, 100));
  await durationOf(stage, ending);
  assertEquals(jobs.done, 3);
});
