// What a run does while it waits for its steps.

import { assertEquals } from "@std/assert";
import { PARKED_ENTRIES_MAX } from "../../../../src/workflow/limits.ts";
import { decideParking } from "../../../../src/workflow/run/parking_rule.ts";

/** The columns: a step runs, or all wait for a permit, a time, the queue or an operator. */
const WAITS = [undefined, { for: "permit" }, { for: "time", at: 1 }, { for: "queue" }, { for: "operator" }] as const;

/** Unless a row says otherwise, the history is short, the backlog is long, and there is no cache slot. */
const TABLE = `
  plain                             | stay    | park    | park    | park    | park
  short backlog                     | stay    | stay    | stay    | stay    | stay
  short, fills memory               | stay    | park    | stay    | stay    | stay
  short, evicted                    | stay    | park    | park    | park    | park
  spare slot                        | stay    | take    | park    | park    | park
  short, large                      | stay    | stay    | stay    | stay    | stay
  short, large, spare               | take    | take    | stay    | stay    | stay
  short, large, spare, long history | stay    | stay    | stay    | stay    | stay
  short, spare                      | stay    | stay    | stay    | stay    | stay
  large, spare                      | stay    | take    | park    | park    | park
  pinned                            | stay    | stay    | stay    | stay    | stay
  long history                      | stay    | stay    | stay    | stay    | stay
  long history, held                | stay    | stay    | stay    | stay    | park
  cached                            | stay    | stay    | release | release | release
  cached, outgrown                  | release | release | release | release | release
  cached, used up                   | release | release | release | release | release
  cached, long history              | release | release | release | release | release`;

Deno.test("a waiting workflow stays in memory or is parked as the decision table says", { permissions: "none" }, () => {
  for (const row of TABLE.trim().split("\n")) {
    const [facts = "", ...expected] = row.split("|").map((cell) => cell.trim());
    const decisions = WAITS.map((waiting) =>
      decideParking({
        entries: PARKED_ENTRIES_MAX + Number(facts.includes("long history")),
        cacheSlotEnd: facts.includes("cached") ? 5 : undefined,
        hasOutgrownCacheSlot: facts.includes("outgrown"),
        isLarge: facts.includes("large"),
        isPinned: facts.includes("pinned"),
        fillsMemory: facts.includes("fills memory"),
        isEvicted: facts.includes("evicted"),
        isHeld: facts.includes("held"),
        steps: {
          waiting,
          attempts: facts.includes("used up") ? 5 : 4,
          isIdle: (waiting?.for ?? "permit") !== "permit",
        },
        backlog: { isLong: !facts.includes("short"), hasSpareCacheSlot: facts.includes("spare") },
      })
    );
    assertEquals(decisions.map((decision) => decision.split(" ")[0]), expected, facts);
  }
});
