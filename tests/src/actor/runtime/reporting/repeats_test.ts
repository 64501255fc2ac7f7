import { assertEquals, assertLessOrEqual, assertMatch } from "@std/assert";
import { Actor, ActorSystem, type Message, SupervisorStrategy, systemClock } from "../../../../../mod.ts";
import { Repeats } from "../../../../../src/actor/runtime/reporting/repeats.ts";
import { ManualClock } from "../../../../../src/testing/manual_clock.ts";
import { recordLog } from "../../../../support/recorded_log.ts";
import { heavyTest } from "../../../../support/long.ts";

interface Run extends Message {
  type: "run";
  act: () => void;
}
class Runner extends Actor<Run> {
  run({ act }: Run): void {
    act();
  }
}

/** What the default logger prints while an actor that restarts runs each function. */
async function logOf(acts: readonly (() => void)[], pauseMs = 0): Promise<string[]> {
  const logged: string[] = [];
  const { error } = console;
  console.error = (text: string) => void logged.push(text);
  try {
    const clock = new ManualClock();
    await using system = new ActorSystem({ clock });
    const strategy = SupervisorStrategy.restart(Infinity, 1_000);
    const runner = system.spawn(() => new Runner(), { name: "runner", strategy });
    for (const act of acts) {
      await runner.doSend({ type: "run", act });
      if (pauseMs > 0) await clock.advance(pauseMs);
    }
    await clock.settle();
  } finally {
    console.error = error;
  }
  return logged;
}

function charge(customer: number): never {
  throw new Error(`Cannot charge ${customer}`, { cause: new RangeError(`No card for ${customer}\n    at forged`) });
}

Deno.test("the first failure is logged with causes and stack, and its repeats are summarized", async () => {
  const logged = await logOf(Array.from({ length: 250 }, (_, n) => () => charge(n)));
  assertMatch(logged[0]!, /^Actor \/runner failed: Error: Cannot charge 0\n {4}at charge /);
  assertMatch(logged[0]!, /\n {2}Caused by RangeError: No card for 0\\n {4}at forged\n {4}at charge /);
  assertEquals(logged.slice(3).map((line) => /\[.*\]$/.exec(line)?.[0]), [
    "[9 more like this, 10 in all]",
    "[90 more like this, 100 in all]",
    "[148 more like this, 248 in all]",
  ]);
});

Deno.test("a different failure is still logged amid many repeats of another", async () => {
  const other = () => JSON.parse("{");
  const logged = await logOf([...Array(50).fill(() => charge(1)), other, ...Array(40).fill(() => charge(1))]);
  assertEquals(logged.filter((text) => text.includes("SyntaxError")).length, 1);
});

Deno.test("a repeating failure is summarized in the log every ten minutes", async () => {
  assertEquals((await logOf(Array(61).fill(() => charge(1)), 30_000)).length, 5);
});

Deno.test("a failure after a silence begins a new group, and the count of the last one shows its age", async () => {
  using log = recordLog();
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const runner = system.spawn(() => new Runner(), { strategy: SupervisorStrategy.resume });
  for (const [count, pauseMs] of [[4, 60_000], [3, 240_000]] as const) {
    for (let n = 0; n < count; n++) await runner.doSend({ type: "run", act: () => charge(1) });
    await clock.runUntilIdle({ maxMs: 0 });
    await clock.advance(pauseMs);
  }
  await system.shutdown();
  assertEquals(log.records.map(({ message }) => /\(last seen.*/.exec(message)?.[0]), [
    undefined,
    "(last seen 1 min ago) [3 more like this, 4 in all]",
    undefined,
    "(last seen 4 min ago) [2 more like this, 3 in all]",
  ]);
});

const HOUR_MS = 3_600_000;

/** The lines in each hour of a trouble that comes in bursts for four hours. Each record has another text. */
async function linesPerHour(burst: { size: number; gapMs: number; lost: 1 | undefined }): Promise<number[]> {
  using log = recordLog();
  const clock = new ManualClock();
  const repeats = new Repeats(clock);
  const hours = [0, 0, 0, 0];
  let sent = 0;
  let counted = 0;
  const takeLines = async (): Promise<number> => {
    await clock.settle();
    for (const record of log.records) counted += record.repeats ?? 1;
    return log.records.splice(0).length;
  };
  while (clock.now() < hours.length * HOUR_MS) {
    for (let n = 0; n < burst.size; n++) {
      const record = { level: "warn", code: "tells-dropped", subject: "/a", message: `${sent++}` } as const;
      repeats.add({ ...record, place: "", variant: record.message, lost: burst.lost, describe: () => ({ record }) });
    }
    hours[Math.floor(clock.now() / HOUR_MS)]! += await takeLines();
    await clock.advance(burst.gapMs);
  }
  repeats.flush();
  await takeLines();
  assertEquals(counted, sent, "The counts cover each record");
  return hours;
}

heavyTest("a trouble that is steady, or comes and goes, takes at most 15 lines an hour", async () => {
  for (const seconds of [20, 61, 125, 241, 300, 599, 660, 961, 1_800, 3_540, 4_200]) {
    for (const size of [1, 50, 500]) {
      for (const lost of [undefined, 1] as const) {
        const hours = await linesPerHour({ size, gapMs: seconds * 1_000, lost });
        assertLessOrEqual(Math.max(...hours), 15, `${size} every ${seconds} s: ${hours}`);
      }
    }
  }
});

Deno.test("the silence that ends a group is a minute again after a quiet hour", async () => {
  using log = recordLog();
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const runner = system.spawn(() => new Runner(), { strategy: SupervisorStrategy.resume });
  for (const pauseMs of [60_000, HOUR_MS, 60_000, 60_000, 0]) {
    await runner.doSend({ type: "run", act: () => charge(1) });
    await clock.settle();
    await clock.advance(pauseMs);
  }
  // Only the last failure comes within the longer silence of a trouble that has returned.
  assertEquals(log.records.map(({ repeats }) => repeats), Array(4).fill(undefined));
});

Deno.test("a count that waits to be logged sets no timer", async () => {
  using log = recordLog();
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const runner = system.spawn(() => new Runner(), { strategy: SupervisorStrategy.resume });
  for (let n = 0; n < 3; n++) await runner.doSend({ type: "run", act: () => charge(1) });
  await clock.runUntilIdle();
  assertEquals({ now: clock.now(), lines: log.records.length }, { now: 0, lines: 1 });
});

Deno.test("a burst of tells that are lost at many actors is counted at once, also when it returns", async () => {
  using log = recordLog();
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  for (let burst = 0; burst < 2; burst++) {
    const runners = Array.from({ length: 8 }, () => system.spawn(() => new Runner()));
    for (const runner of runners) runner.trySend({ type: "run", act: () => {} });
    await Promise.all(runners.map((runner) => system.stop(runner)));
    await clock.advance(1);
    await clock.settle();
    assertMatch(log.records.splice(0).at(-1)!.message, /, 8 in all\]$/);
    await clock.advance(120_000);
  }
});

Deno.test("thrown values that all differ do not flood the log", async () => {
  const logged = await logOf(Array.from({ length: 1_000 }, (_, n) => () => {
    throw `failure ${n}`;
  }));
  assertEquals(logged.length, 106);
});

/** The counts that are logged while a message is lost in each of 50 macrotasks, each of which takes `stepMs`. */
async function countsOfLongBurst(stepMs: number): Promise<number[]> {
  using log = recordLog();
  const clock = new ManualClock();
  let now = 0;
  const repeats = new Repeats({ ...systemClock, now: () => now, yield: () => clock.yield() });
  const record = { level: "error", code: "tells-dropped", subject: "/a", message: "Lost" } as const;
  for (let n = 0; n < 50; n++) {
    const next = clock.yield();
    repeats.add({ ...record, place: "", variant: "", lost: 1, describe: () => ({ record }) });
    now += stepMs;
    await next;
  }
  await clock.settle();
  await clock.settle();
  return log.records.map(({ repeats = 1 }) => repeats);
}

Deno.test("one line counts a burst that spans many macrotasks, but it waits only for a second", async () => {
  assertEquals(await countsOfLongBurst(1), [1, 49]);
  assertLessOrEqual((await countsOfLongBurst(100))[1]!, 12);
});
