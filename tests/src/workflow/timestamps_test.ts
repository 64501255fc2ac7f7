// A real clock has fractions, which `BigInt` and `Temporal` refuse. The times that users get have none.

import { assertEquals } from "@std/assert";
import { ask, Rejection } from "../../../mod.ts";
import { type DurableContextOf, DurableMethodActor, entity } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { test } from "../../support/pure.ts";
import { at, type Code, hang, Jobs, live } from "./jobs.ts";

const START = 1_800_000_000_000.75;

/** The paths of the numbers in a value that have a fraction. */
function fractionsIn(value: unknown, path = ""): string[] {
  if (typeof value === "number") return value % 1 ? [path] : [];
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([name, field]) => fractionsIn(field, `${path}.${name}`));
}

test("ctx.now is an integer on a fractional clock, and a timer still waits its full delay", async () => {
  const rings: number[] = [];
  class Alarm extends DurableMethodActor<object> {
    set(_: object, ctx: DurableContextOf<Alarm>): number {
      ctx.runLater(10, { type: "ring" });
      return ctx.now;
    }
    ring(_: object, ctx: DurableContextOf<Alarm>): void {
      rings.push(ctx.now);
    }
  }
  const Alarms = entity<Alarm>("alarm");
  await live(hang, async (_, clock, entities) => {
    entities.host(Alarms, () => new Alarm({}));
    assertEquals(await ask(entities.at(Alarms, "a")).set(), Math.floor(START));
    await clock.advance(20);
    assertEquals(rings, [Math.ceil(START + 10)]);
  }, { clock: new ManualClock(START) });
});

test("the timestamps of workflows, queues and schedules are integers on a fractional clock", async () => {
  const code: Code = async (what, { step, sleep, call }) => {
    if (what === "sleeps") await sleep(1e6 + 0.5);
    if (what === "calls") await call(Jobs, "child", "ends");
    if (what === "retries") await step("s", () => Promise.reject(new Error("503")), { backoff: () => 1e6 + 0.5 });
    await step("t", () => {}, { undo: () => {} });
    if (what === "fails") throw new Rejection("No");
  };
  const keys = ["ends", "sleeps", "calls", "retries", "fails", "is delayed", "fails", "sleeps", "is queued"];
  await live(code, async (_, clock, entities) => {
    const schedule = entities.schedule(Jobs, "daily");
    await schedule.set({ cron: "0 0 * * *", input: "ends" });
    await schedule.trigger();
    for (const key of keys) {
      if (key === "is queued") await entities.pauseQueue(Jobs, { until: Math.ceil(START) + 1e6 });
      await at(entities, key).start(key);
      await clock.advance(100.125);
    }
    const seen: Record<string, unknown> = {
      list: await Array.fromAsync(entities.list(Jobs)),
      queue: await entities.queue(Jobs),
      schedule: await schedule.status(),
    };
    for (const key of keys) seen[key] = [await at(entities, key).status(), await at(entities, key).history()];
    assertEquals(fractionsIn(seen), []);
  }, {
    clock: new ManualClock(START),
    options: { strict: true, rerun: "wait", queue: {}, delay: (what) => what === "is delayed" ? 1e6 + 0.5 : 0 },
  });
});
