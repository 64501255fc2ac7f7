import { assertEquals } from "@std/assert";
import { test } from "../support/pure.ts";
import { chaos } from "../soak/experiments.ts";
import { seeds } from "./scenes.ts";

test("membership and directory converge within 30 s after random faults stop", () => {
  for (const seed of seeds(30)) chaos(3 + seed % 6, seed, 2);
});

test("chaos seeds that once failed now converge", () => {
  for (const seed of [4399, 4888, 5196, 7806, 9136, 9578]) chaos(3 + seed % 8, seed, 3);
});

test("a chaos run produces an identical trace for the same seed", () => {
  assertEquals(chaos(5, 4711, 2).trace(), chaos(5, 4711, 2).trace());
});
