// A stop gives its time to the work and the hooks that exist, and logs what it cuts off.

import { assertEquals, assertLess } from "@std/assert";
import { ActorSystem, type ContextOf, LateReply, MethodActor, tell } from "../../../mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

/** A system in virtual time, which counts the jobs and the hooks that its actors finish. */
function setUp() {
  const clock = new ManualClock();
  const system = new ActorSystem({ clock });
  const done = { jobs: 0, hooks: 0 };
  const sleep = (ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));

  class Worker extends MethodActor {
    async job({ ms, next }: { ms: number; next?: () => unknown }, ctx: ContextOf<Worker>): Promise<void> {
      await ctx.sleep(ms);
      done.jobs++;
      await next?.();
    }
    poll(): LateReply<void> {
      return new LateReply();
    }
  }
  class Saver extends Worker {
    override async stopped(): Promise<void> {
      await sleep(200);
      done.hooks++;
    }
  }
  const durationOf = async (stop: Promise<void>): Promise<number> => {
    const beganAt = clock.now();
    const endedAt = stop.then(() => clock.now());
    await clock.advance(100_000);
    return await endedAt - beganAt;
  };
  return { clock, system, done, sleep, Worker, Saver, durationOf };
}

test("shutdown() gives a backlog the whole timeout if no hook waits, and three quarters otherwise", async () => {
  using _log = recordLog();
  for (const { hasHook, jobs } of [{ hasHook: false, jobs: 90 }, { hasHook: true, jobs: 74 }]) {
    const { system, done, Worker, Saver, durationOf } = setUp();
    if (hasHook) system.spawn(() => new Saver());
    const worker = system.spawn(() => new Worker());
    for (let n = 0; n < 90; n++) tell(worker).job({ ms: 101 });
    await durationOf(system.shutdown());
    assertEquals(done, { jobs, hooks: hasHook ? 1 : 0 });
  }
});

test("shutdown() runs the hooks although a backlog grows after the half", async () => {
  using _log = recordLog();
  const { system, done, Worker, Saver, durationOf } = setUp();
  system.spawn(() => new Saver());
  const writer = system.spawn(() => new Saver());
  const parser = system.spawn(() => new Worker());
  for (let n = 0; n < 250; n++) tell(parser).job({ ms: 30, next: () => tell(writer).job({ ms: 45 }) });
  await durationOf(system.shutdown());
  assertEquals(done.hooks, 2);
});

test("shutdown() runs all hooks of classes that alternate, before that of an older actor", async () => {
  const { clock, system, done, Saver, durationOf } = setUp();
  let hooksBeforeDatabase = 0;
  class Database extends MethodActor {
    override stopped(): void {
      hooksBeforeDatabase = done.hooks;
    }
  }
  class Reader extends Saver {}
  system.spawn(() => new Database());
  for (let n = 0; n < 100; n++) system.spawn(() => n % 2 === 0 ? new Reader() : new Saver());
  await clock.settle();
  await durationOf(system.shutdown());
  assertEquals(hooksBeforeDatabase, 100);
});

test("shutdown() ignores the stopTimeout of an actor that has neither work nor a hook", async () => {
  using _log = recordLog();
  const { clock, system, Worker, durationOf } = setUp();
  system.spawn(() => new Worker(), { stopTimeout: 30_000 });
  system.spawn(() => new Worker()).send({ type: "poll" }, { timeout: Infinity }).catch(String);
  await clock.settle();
  assertEquals(await durationOf(system.shutdown()), 5_000);
});

test("shutdown() lets a first started hook finish, and logs one that it cuts off", async () => {
  using log = recordLog();
  const { clock, system, done, durationOf } = setUp();
  for (const ms of [3_000, 60_000]) {
    system.spawn(() =>
      new class extends MethodActor {
        override async started(ctx: ContextOf<MethodActor>): Promise<void> {
          await ctx.sleep(ms);
          done.jobs++;
        }
      }(), { name: `task-${ms}` });
  }
  await clock.settle();
  await durationOf(system.shutdown());
  const logged = log.records.map(({ subject }) => subject);
  assertEquals({ jobs: done.jobs, logged }, { jobs: 1, logged: ["/task-60000"] });
});

test("shutdown() without a time limit waits 10 s for an endless started hook", async () => {
  using _log = recordLog();
  const { clock, system, durationOf } = setUp();
  class Poller extends MethodActor {
    override async started(ctx: ContextOf<Poller>): Promise<void> {
      for (;;) await ctx.sleep(500);
    }
  }
  system.spawn(() => new Poller());
  await clock.advance(1_000);
  assertEquals(await durationOf(system.shutdown({ timeout: Infinity })), 9_000);
});

test("stop({ drain: true }) gives each handler of a backlog 10 s", async () => {
  const { system, done, Worker, durationOf } = setUp();
  const worker = system.spawn(() => new Worker());
  for (let n = 0; n < 4; n++) tell(worker).job({ ms: 9_000 });
  assertLess(await durationOf(system.stop(worker, { drain: true })), 37_000);
  assertEquals(done.jobs, 4);
});
