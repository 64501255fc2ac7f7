// The idle timeout waits for the work of descendants, and not for what an interval begins.

import { assertEquals } from "@std/assert";
import type { Addr, Context } from "../../../mod.ts";
import { test } from "../../support/pure.ts";
import { act, type Do, parentOf, type Script, Scripted, Stage } from "../../support/scripted.ts";

const IDLE_MS = 1_000;
const nothing = act(() => {});

function pause({ system }: Context<Do>, ms: number): Promise<void> {
  return new Promise((resolve) => void system.clock.schedule(ms, resolve));
}

/** When an actor with an idle timeout ends, if `started` is its own hook or its child's. */
async function endOf(who: "itself" | "its child", started: Script["started"]) {
  await using stage = new Stage();
  const children = { child: { script: { started } as Script } };
  const script = who === "itself" ? { started } as Script : parentOf([], new Map<string, Addr<Do>>(), children);
  const addr = await stage.spawn("a", script, { idleTimeout: IDLE_MS });
  let endedAt = Infinity;
  addr.closed.then(() => endedAt = stage.clock.now());
  await stage.clock.advance(60_000);
  return { seconds: Math.floor(endedAt / IDLE_MS), reports: stage.unobserved };
}

for (const who of ["itself", "its child"] as const) {
  test(`an actor is not idle while a handler, a pipe or a runLater of ${who} is pending`, async () => {
    const starts: Script["started"][] = [
      (ctx) => void ctx.address.trySend(act(() => pause(ctx, 9_500))),
      (ctx) => ctx.pipeToSelf(pause(ctx, 9_500), () => nothing),
      (ctx) => void ctx.runLater(9_500, nothing),
    ];
    for (const started of starts) {
      const { seconds, reports } = await endOf(who, started);
      assertEquals({ hasWaited: seconds === 9 || seconds === 10, reports }, { hasWaited: true, reports: [] });
    }
  });

  test(`what an interval of ${who} begins keeps no actor alive, and is finished first`, async () => {
    const ticks: Do[] = [
      act((ctx) => pause(ctx, 90)),
      act((ctx) => ctx.pipeToSelf(pause(ctx, 50), () => nothing)),
      act((ctx) => ctx.pipeToSelf(pause(ctx, 35), () => act(() => ctx.pipeToSelf(pause(ctx, 10), () => nothing)))),
      act((ctx) => void ctx.runLater(50, nothing)),
    ];
    for (const tick of ticks) {
      const { seconds, reports } = await endOf(who, (ctx) => void ctx.runInterval(100, tick));
      assertEquals({ hasEnded: seconds <= 2, reports }, { hasEnded: true, reports: [] });
    }
  });
}

test("a child that polls with runLater, or keeps resetting a watchdog, keeps no actor alive", async () => {
  const poll: Do = act((ctx) => void ctx.runLater(300, poll));
  let watchdog: Disposable | undefined;
  const ping = act((ctx) => {
    watchdog?.[Symbol.dispose]();
    watchdog = ctx.runLater(500, nothing);
  });
  const polling = await endOf("its child", (ctx) => void ctx.address.trySend(poll));
  const pinging = await endOf("its child", (ctx) => void ctx.runInterval(100, ping));
  assertEquals({ polling: polling.seconds, pinging: pinging.seconds }, { polling: 1, pinging: 1 });
});

test("a child that never starts keeps no actor alive", async () => {
  assertEquals((await endOf("its child", (ctx) => ctx.sleep(600_000))).seconds, 1);
});

test("the idle timeout cuts off nothing that an interval has begun, however long it takes", async () => {
  let count = 0;
  const done = act(() => count++);
  const ticks: Do[] = [
    act((ctx) => ctx.sleep(30_000).then(() => count++)),
    act((ctx) => void (ctx.now < 1_000 && ctx.pipeToSelf(ctx.sleep(30_000), () => done))),
    act((ctx) => void (ctx.now < 1_000 && ctx.runLater(30_000, done))),
  ];
  for (const tick of ticks) {
    count = 0;
    const { seconds, reports } = await endOf("itself", (ctx) => void ctx.runInterval(700, tick));
    assertEquals({ count, hasEnded: seconds <= 32, reports }, { count: 1, hasEnded: true, reports: [] });
  }
});

test("an interval that tells a child keeps no actor alive, even if it keeps step with the timeout", async () => {
  const { seconds } = await endOf("itself", (ctx) => {
    const child = ctx.spawnChild(() => new Scripted());
    ctx.runInterval(100, act(() => child.trySend(act((ctx) => ctx.sleep(60)))));
  });
  assertEquals(seconds, 1);
});

test("an interval keeps running for work that it has not begun", async () => {
  let ticks = 0;
  await endOf("its child", (ctx) => {
    ctx.runInterval(100, act(() => ctx.now <= 9_500 && ticks++));
    ctx.pipeToSelf(pause(ctx, 9_550), () => nothing);
  });
  assertEquals(ticks, 95);
});

test("an interval that tells a child keeps no actor alive, even if it is much shorter than the timeout", async () => {
  const { seconds } = await endOf("itself", (ctx) => {
    const child = ctx.spawnChild(() => new Scripted());
    ctx.runInterval(30, act(() => child.trySend(act((ctx) => ctx.sleep(15)))));
  });
  assertEquals(seconds, 1);
});

test("an interval keeps no actor alive if each tick is followed by the work of a child", async () => {
  const { seconds } = await endOf("itself", (ctx) => {
    const child = ctx.spawnChild(() => new Scripted());
    child.trySend(act((ctx) => void ctx.runInterval(30, act(() => ctx.sleep(15)))));
    ctx.runInterval(30, nothing);
  });
  assertEquals(seconds, 1);
});

test("an actor that is nearly always in a tick stops soon after its child's timer has fired", async () => {
  const ticks: Do[] = [act((ctx) => ctx.sleep(99)), act((ctx) => ctx.pipeToSelf(ctx.sleep(99), () => nothing))];
  for (const tick of ticks) {
    const { seconds } = await endOf("itself", (ctx) => {
      ctx.spawnChild(() => new Scripted()).trySend(act((ctx) => void ctx.runLater(1_150, nothing)));
      ctx.runInterval(100, tick);
    });
    assertEquals(seconds, 1);
  }
});

test("an actor with two intervals stops after the second tick", async () => {
  // The period is that of the regular checks, so each of those meets a tick.
  const { seconds } = await endOf("itself", (ctx) => {
    for (const _ of [1, 2]) ctx.runInterval(61.8, act((ctx) => ctx.sleep(20)));
  });
  assertEquals(seconds, 1);
});

test("a heartbeat keeps running beside the long work of another interval", async () => {
  let beats = 0;
  await endOf("itself", (ctx) => {
    ctx.runInterval(100, act(() => ctx.now <= 5_000 && beats++));
    ctx.runInterval(700, act(() => ctx.now < 1_000 && ctx.pipeToSelf(pause(ctx, 5_000), () => nothing)));
  });
  assertEquals(beats, 50);
});
