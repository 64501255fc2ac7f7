import { assertEquals } from "@std/assert";
import { DelayLimit } from "../../../../src/workflow/queue/delay_limit.ts";
import { test } from "../../../support/pure.ts";

test("all grants that have piled up are overdue, however many there are", () => {
  const limit = new DelayLimit();
  const accepted = [0, 10_000, 20_000, 28_500, 29_500].map((at) => limit.accepts(at, 30_000));
  assertEquals(accepted, [false, false, false, false, true]);
});

test("a process that is always slow accepts grants after a few rounds, and is strict again once it is quick", () => {
  const limit = new DelayLimit();
  const accepted = [3_000, 3_000, 3_000, 3_000, 10, 3_000].map((ms, n) => limit.accepts(n * 10_000, n * 10_000 + ms));
  assertEquals(accepted, [false, false, true, true, true, false]);
});
