import { assertAlmostEquals, assertEquals } from "@std/assert";
import { Suspicion, suspicionMs } from "../../../cluster/membership/suspicion.ts";
import { test } from "../../support/pure.ts";

const BOUNDS = { minMs: 2_000, maxMs: 30_000, confirmations: 3 };

test("suspicionMs follows the Lifeguard curve: k = 3, 2 s to 30 s", () => {
  assertEquals(suspicionMs(BOUNDS, 0), 30_000);
  assertAlmostEquals(suspicionMs(BOUNDS, 1), 16_000, 1e-6);
  assertAlmostEquals(suspicionMs(BOUNDS, 2), 7_810, 5);
  assertEquals(suspicionMs(BOUNDS, 3), 2_000);
});

test("suspicionMs is never below the minimum, and starts there where nobody can confirm", () => {
  assertEquals(suspicionMs(BOUNDS, 50), 2_000);
  assertEquals(suspicionMs({ ...BOUNDS, confirmations: 0 }, 0), 2_000);
  assertEquals(suspicionMs({ minMs: Infinity, maxMs: Infinity, confirmations: 2 }, 0), Infinity);
});

test("Suspicion ends earlier with each independent confirmation, counted from its start", () => {
  const suspicion = new Suspicion(BOUNDS, "a", 1_000);
  const ends = [suspicion.endsAt];
  for (const from of ["b", "c", "d"]) {
    assertEquals(suspicion.confirm(from, false), true);
    ends.push(suspicion.endsAt);
  }
  assertEquals(ends.map((ms) => Math.round(ms / 10) * 10), [31_000, 17_000, 8_810, 3_000]);
});

test("Suspicion.confirm ignores duplicates, the original accuser and surplus confirmations", () => {
  const suspicion = new Suspicion(BOUNDS, "a", 0);
  assertEquals(["a", "b", "b", "c", "a", "d", "e"].map((from) => suspicion.confirm(from, false)), [
    false,
    true,
    false,
    true,
    false,
    true,
    false,
  ]);
  assertEquals(suspicion.endsAt, 2_000);
});

test("Suspicion counts one closed-port report per node, even from a node that already confirmed", () => {
  const suspicion = new Suspicion({ ...BOUNDS, confirmations: 0 }, "a", 0);
  assertEquals(["a", "a", "b", "b"].map((from) => suspicion.confirm(from, true)), [true, false, true, false]);
  assertEquals(suspicion.foundClosed, 2);
});

test("Suspicion counts and forwards at most three closed-port reports", () => {
  const suspicion = new Suspicion({ ...BOUNDS, confirmations: 0 }, "a", 0);
  const isNews = Array.from({ length: 50 }, (_, i) => suspicion.confirm(`n${i}`, true));
  assertEquals([suspicion.foundClosed, isNews.filter(Boolean).length], [3, 3]);
});

test("Suspicion.limit caps the expected confirmations at the number of available members", () => {
  const suspicion = new Suspicion(BOUNDS, "a", 0);
  suspicion.confirm("b", false);
  suspicion.limit(1);
  assertEquals(suspicion.endsAt, 2_000);
  suspicion.limit(0);
  assertAlmostEquals(suspicion.endsAt, 16_000, 1e-6, "alone, this node may be the one that is cut off");
  suspicion.limit(9);
  assertAlmostEquals(suspicion.endsAt, 16_000, 1e-6);
});

test("Suspicion.hadTimeToRefute is true after half the minimum timeout", () => {
  const suspicion = new Suspicion(BOUNDS, "a", 500);
  assertEquals([500, 1_499, 1_500, 9_000].map((now) => suspicion.hadTimeToRefute(now)), [false, false, true, true]);
});
