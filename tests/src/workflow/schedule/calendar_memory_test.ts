// Needs its own isolate: it measures the heap.

import { assert, assertEquals } from "@std/assert";
import { Calendar } from "../../../../src/workflow/schedule/calendar.ts";
import { collect } from "../../../support/garbage.ts";

function heapBytes(): number {
  collect();
  return Deno.memoryUsage().heapUsed;
}

for (const year of ["", " 2031"]) {
  Deno.test(`a calendar for each user keeps under 10 KB, ${year ? "with" : "without"} a year`, () => {
    const before = heapBytes();
    const calendars = Array.from({ length: 300 }, (_, n) => Calendar.of(`0 ${n % 60} ${n % 23} * * *${year}`, "UTC"));
    const bytesEach = (heapBytes() - before) / calendars.length;
    assert(bytesEach < 10_000, `Each keeps ${bytesEach} bytes`);
  });
}

Deno.test("calendars with different years each keep their own", () => {
  const calendars = ["2031", "*", "2033-2035"].map((year) => Calendar.of(`0 0 9 1 1 * ${year}`, "UTC"));
  assertEquals(calendars.map((calendar) => new Date(calendar.next(0)!).getUTCFullYear()), [2031, 1970, 2033]);
});
