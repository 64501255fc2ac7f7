import { assertEquals } from "@std/assert";
import { occurrenceOf } from "../../../../../src/actor/runtime/reporting/occurrences.ts";
import { OutageLog } from "../../../../../src/actor/runtime/reporting/outage_log.ts";
import { ManualClock } from "../../../../../src/testing/manual_clock.ts";
import { test } from "../../../../support/pure.ts";
import { recordLog } from "../../../../support/recorded_log.ts";

const CLEAR = "The store responds again: db";

/** The lines for a story, in which a number waits so many minutes, and a text other than "up" is an outage's cause. */
async function linesOf(...story: (string | number)[]): Promise<string[]> {
  using log = recordLog();
  const clock = new ManualClock();
  const outages = new OutageLog(clock);
  for (const step of story) {
    if (typeof step === "number") await clock.advance(step * 60_000);
    else {
      outages.setResponding("db", step === "up");
      const record = { level: "error", code: "entities.store-silent", subject: "db", message: step } as const;
      if (step !== "up" && step !== "reported elsewhere") outages.add("db", occurrenceOf(record));
    }
    outages.logIfDue("db");
  }
  await clock.settle();
  return log.records.map(({ message }) => message);
}

/** The same after two outages, so that the next all-clear is postponed. */
async function linesWhileFlapping(...story: (string | number)[]): Promise<string[]> {
  return (await linesOf("a", "up", "a", "up", ...story)).slice(4);
}

test("while an alarm stands, an outage is logged only if its cause has changed", async () => {
  assertEquals(await linesWhileFlapping("a", "up", "a", 30), ["a"]);
  assertEquals(await linesWhileFlapping("a", "up", "b", "up", "a"), [
    "a",
    "b [2 outages in a row]",
    "a [3 outages in a row]",
  ]);
});

test("a fourth cause is logged once, within ten minutes, if its outage lasts", async () => {
  const story = ["a", "up", "b", "up", "c", "up", "d"];
  assertEquals((await linesWhileFlapping(...story, 9)).slice(3), []);
  assertEquals((await linesWhileFlapping(...story, 10, 10)).slice(3), ["d [4 outages in a row]"]);
});

test("an outage that is reported elsewhere gets no all-clear, and holds back a postponed one", async () => {
  assertEquals(await linesOf("a", "up", "reported elsewhere", "up"), ["a", CLEAR]);
  assertEquals(await linesWhileFlapping("a", "up", "reported elsewhere", 30), ["a"]);
});

test("a calm day allows only two all-clears without a wait", async () => {
  assertEquals(await linesWhileFlapping(24 * 60, "a", "up", "a", "up", "a", "up"), ["a", CLEAR, "a", CLEAR, "a"]);
});
