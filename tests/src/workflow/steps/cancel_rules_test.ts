// Which attempts begin after a cancellation or a timeout, and when a silent attempt is logged.

import { assertEquals } from "@std/assert";
import type { StepContext } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { at, type Code, delay, hang, live, liveAndDie, newWorld } from "../jobs.ts";

const MINUTE = 60_000;
const HOUR = 3_600_000;

/** Cancels a job during an attempt of a step that fails after a second, or in the backoff after that attempt. */
async function cancelFailing(cancelledAttempt: number, moment: "attempt" | "backoff") {
  const world = newWorld();
  let attempts = 0;
  const undone: unknown[] = [];
  const charge = async ({ attempt }: StepContext) => {
    attempts = attempt;
    await delay(world.clock, 1_000);
    throw new Error("503");
  };
  const options = { backoff: () => 1_000, undo: (result: unknown) => void undone.push(result) };
  return await live((_, { step }) => step("charge", charge, options), async (job, clock) => {
    await job.start(1);
    await clock.advance(cancelledAttempt * 2_000 - (moment === "attempt" ? 1_500 : 500));
    await job.cancel();
    await clock.advance(MINUTE);
    return { kind: (await job.status()).kind, attempts, undone };
  }, world);
}

test("a cancelled step with an undo has ten attempts in all, and its undo then gets undefined", async () => {
  for (const moment of ["attempt", "backoff"] as const) {
    for (const attempt of [1, 9, 10, 12]) {
      const expected = { kind: "undone" as const, attempts: Math.max(attempt, 10), undone: [undefined] };
      assertEquals(await cancelFailing(attempt, moment), expected, `in ${moment} ${attempt}`);
    }
  }
});

/** Cancels a job ten seconds after its first attempt has failed. Returns the times of its attempts and its undo. */
async function timesAfterCancel(backoffMs: number, downtimeMs: number): Promise<string[]> {
  const world = newWorld();
  const times: string[] = [];
  const codeOn = (clock: () => ManualClock): Code => (_, { step }) =>
    step("charge", () => Promise.reject(new Error(`${times.push(`charge ${clock().now() / 1_000}`)}`)), {
      backoff: () => backoffMs,
      undo: () => times.push(`undo ${clock().now() / 1_000}`),
    });
  let current = world.clock;
  await liveAndDie(codeOn(() => current), async (job, clock) => {
    current = clock;
    await job.start(1);
    await clock.advance(10_000);
    await job.cancel();
    await clock.advance(downtimeMs === 0 ? HOUR : 1_000);
  }, world);
  current = world.clock;
  await world.clock.advance(downtimeMs);
  await live(codeOn(() => current), (_, clock) => clock.advance(HOUR), world);
  return times.map((time) => time.replace(/\d{4,}.*/, "later"));
}

test("a cancelled step begins no attempt after a minute, and its undo does not wait for the backoff", async () => {
  assertEquals(await timesAfterCancel(24 * HOUR, 0), ["charge 0", "undo 10"]);
  assertEquals(await timesAfterCancel(30_000, 0), ["charge 0", "charge 30", "charge 60", "undo 60"]);
  assertEquals(await timesAfterCancel(30_000, 24 * HOUR), ["charge 0", "undo later"]);
});

test("a step in a shield keeps all its retries after a cancellation", async () => {
  let attempts = 0;
  const recall = () => ++attempts < 15 ? Promise.reject(new Error("503")) : undefined;
  await live((_, { shield, step }) => shield(() => step("recall", recall, { undo() {} })), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    await job.cancel();
    await clock.advance(HOUR);
  });
  assertEquals(attempts, 15);
});

test("a failing step without an undo is not retried after a cancellation of held code", async () => {
  let attempts = 0;
  const code: Code = async (_, { step, receive }) => {
    const sent = step("send", () => Promise.reject(new Error(`${++attempts}`)));
    await Promise.race([sent, receive("note")]);
    throw new TypeError("A bug");
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    await job.send({ type: "note", text: "" });
    await clock.advance(MINUTE);
    assertEquals((await job.status()).kind, "held");
    await job.cancel();
    await clock.advance(HOUR);
    assertEquals({ kind: (await job.status()).kind, attempts }, { kind: "undone", attempts: 1 });
  });
});

/** Runs three steps that hang until the process dies. Returns those that the next process begins. */
async function repeatedAfter(stop: "cancel" | "timeout"): Promise<string[]> {
  const world = { ...newWorld(), options: { timeout: HOUR } };
  const begun: string[] = [];
  const codeWith = (run: (name: string) => unknown): Code => (_, { step, shield }) =>
    Promise.all([
      step("plain", () => run("plain")),
      step("undoable", () => run("undoable"), { undo() {} }),
      shield(() => step("shielded", () => run("shielded"))),
    ]);
  await liveAndDie(codeWith(hang), async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
    if (stop === "cancel") await job.cancel();
    await clock.advance(1_000);
  }, world);
  if (stop === "timeout") await world.clock.advance(HOUR);
  await live(codeWith((name) => begun.push(name)), async (job, clock) => {
    await clock.advance(MINUTE);
    assertEquals((await job.status()).kind, "undone");
  }, world);
  return begun.sort();
}

test("after a crash, a cancelled or timed-out step is repeated only if it has an undo or a shield", async () => {
  assertEquals(await repeatedAfter("cancel"), ["shielded", "undoable"]);
  assertEquals(await repeatedAfter("timeout"), ["shielded", "undoable"]);
});

/** A clock whose time can pass without its timers, as in an overloaded process. */
class LateClock extends ManualClock {
  lagMs = 0;
  override now(): number {
    return super.now() + this.lagMs;
  }
}

test("a step that waits for maxSteps does not begin after the timeout, even if the timer is late", async () => {
  const clock = new LateClock();
  const begun: string[] = [];
  const code: Code = (_, { key, step }) =>
    step("send", async () => {
      begun.push(key);
      await delay(clock, 100);
      clock.lagMs = 2 * MINUTE;
    });
  await live(code, async (job, _, entities) => {
    await job.start(1);
    await at(entities, "b").start(1);
    await clock.advance(200);
    const { kind } = await at(entities, "b").status();
    assertEquals({ begun, kind }, { begun: ["a"], kind: "undone" });
  }, { clock, options: { timeout: MINUTE, maxSteps: 1 } });
});

test("an irreversible step does not begin after the timeout, even if the timer is late", async () => {
  const clock = new LateClock();
  const effects: string[] = [];
  const code: Code = async (_, { step }) => {
    await step("charge", () => void (clock.lagMs = 2 * MINUTE), { undo: () => effects.push("refund") });
    await step("ship", () => void effects.push("ship"), { irreversible: true });
  };
  await live(code, (job) => job.start(1).then(() => clock.advance(200)), { clock, options: { timeout: MINUTE } });
  assertEquals(effects, ["refund"]);
});

/** The minutes at which a step that works for 20 minutes is logged. It calls `beat` each minute. */
async function loggedMinutes(beat: (step: StepContext) => unknown, timeout = HOUR): Promise<number[]> {
  const world = newWorld();
  using log = recordLog();
  const work = async (step: StepContext) => {
    for (let minute = 0; minute < 20; minute++) {
      await beat(step);
      await delay(world.clock, MINUTE);
    }
  };
  const minutes: number[] = [];
  await live((_, { step }) => step("work", work, { timeout }), async (job, clock) => {
    await job.start(1);
    for (let minute = 1; minute <= 30; minute++) {
      await clock.advance(MINUTE);
      const count = log.records.filter(({ message }) => message.includes('"work" has shown no progress')).length;
      if (count > minutes.length) minutes.push(minute);
    }
    assertEquals((await job.status()).kind, "done");
  }, world);
  return minutes;
}

test("an attempt is logged once after five minutes, unless it saves or writes output", async () => {
  assertEquals(await loggedMinutes(() => {}), [5]);
  assertEquals(await loggedMinutes(() => {}, Infinity), [5]);
  assertEquals(await loggedMinutes(({ save }) => save(1)), []);
  const write = ({ output }: StepContext) => {
    const writer = output.getWriter();
    return writer.write("more").then(() => writer.releaseLock());
  };
  assertEquals(await loggedMinutes(write), []);
});

test("an attempt that waits for another workflow is not logged, and still times out", async () => {
  using log = recordLog();
  let result: () => Promise<unknown>;
  await live((_, { step }) => step("wait", () => result(), { tries: 1 }), async (job, clock, entities) => {
    result = () => at(entities, "b").result();
    await job.start(1);
    await clock.advance(HOUR - 1);
    assertEquals({ kind: (await job.status()).kind, log: log.records }, { kind: "running", log: [] });
    await clock.advance(1);
    assertEquals((await job.status()).kind, "undone");
  });
});
