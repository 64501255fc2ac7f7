// What a run knows of its slot and its pass, and what it tells its queue.

import { assertEquals } from "@std/assert";
import { nextSlotState, workReportFor } from "../../../../../src/durable/workflow/run/slot_state.ts";
import type { SlotEvent, SlotState } from "../../../../../src/durable/workflow/run/slot_state.ts";

const rowsOf = (table: string) => table.trim().split("\n").map((row) => row.split("|").map((cell) => cell.trim()));

function slotOf(text: string): SlotState {
  const [pass, work] = text.split(", ");
  return { pass, work, ...pass === "in use" && { startedAt: 7 } } as SlotState;
}

/** The columns of the first table. */
const OCCURRENCES: SlotEvent[] = [
  { type: "gotPass" },
  { type: "read", work: "idle", onPassAs: 7 },
  { type: "read", work: "ready", onPassAs: undefined },
  { type: "runLeft" },
  { type: "returnedPass" },
  { type: "reported", need: "step" },
];
const STATES = `
  none, working   | given, working  | gone, idle      | none, ready  | none, working | none, working | none, ready
  given, idle     | given, idle     | in use, working | given, ready | none, idle    | given, idle   | none, ready
  in use, working | in use, working | in use, working | given, ready | gone, working | gone, idle    | none, ready
  gone, idle      | given, idle     | gone, idle      | none, ready  | gone, idle    | gone, idle    | none, ready`;

Deno.test("nextSlotState() follows the transition table of a run's queue slot", { permissions: "none" }, () => {
  for (const [from = "", ...expected] of rowsOf(STATES)) {
    assertEquals(OCCURRENCES.map((on) => nextSlotState(slotOf(from), on)), expected.map(slotOf), from);
  }
});

/** The columns of the second table. A report with `!` asks for the next free slot. */
const NEEDS = [undefined, "nothing", "kept back", "step", "retry"] as const;
const REPORTS = `
  none, working   | - | nothing | nothing! | -     | -
  none, ready     | - | nothing | nothing  | -     | -
  none, idle      | - | -       | -        | step  | retry
  in use, working | - | nothing | nothing! | -     | -
  gone, idle      | - | nothing | nothing  | step! | retry!`;

Deno.test(
  "workReportFor() returns the right queue message for each slot state and need",
  { permissions: "none" },
  () => {
    for (const [from = "", ...expected] of rowsOf(REPORTS)) {
      const reports = NEEDS.map((need) => workReportFor(slotOf(from), need));
      assertEquals(reports.map((one) => one ? one.need + (one.goesFirst ? "!" : "") : "-"), expected, from);
    }
  },
);
