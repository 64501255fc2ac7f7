import { assertEquals } from "@std/assert";
import { StreamBudget } from "../../../remote/streams/budget.ts";
import { test } from "../../support/pure.ts";
import "../../support/dirty_buffers.ts";

/** A budget of 100 bytes. Its chunks have names and start together, so the largest is the fastest. */
function joining(first: Record<string, number>) {
  const budget = new StreamBudget(100);
  const joiners = new Map<string, { wake(): void }>();
  const woken: string[] = [];
  function add(sizes: Record<string, number>, now = 0): void {
    for (const [name, bytes] of Object.entries(sizes)) {
      if (!joiners.has(name)) joiners.set(name, { wake: () => void woken.push(name) });
      budget.addJoined(joiners.get(name)!, bytes, now);
    }
  }
  add(first);
  return {
    add,
    growing: () => [...joiners.keys()].filter((name) => budget.mayJoin(joiners.get(name)!)),
    /** Completes a chunk, and returns those that are woken. */
    end(name: string): string[] {
      for (const next of budget.endJoin(joiners.get(name)!)) next.wake();
      joiners.delete(name);
      return woken.splice(0);
    },
  };
}

test("all chunks grow below the limit, and beyond it the two oldest and the fastest", () => {
  const chunks = joining({ a: 1, b: 1, large: 10, fast: 20, small: 5 });
  assertEquals(chunks.growing(), ["a", "b", "large", "fast", "small"]);
  chunks.add({ large: 100 }, 10_000);
  assertEquals(chunks.growing(), ["a", "b", "fast"]);
  assertEquals(joining({ a: 100, b: 100 }).growing(), ["a", "b"]);
});

test("a faster chunk displaces none that grows beyond the limit, and is woken when that one is complete", () => {
  const chunks = joining({ a: 100, b: 1, c: 1, fast: 20 });
  assertEquals(chunks.growing(), ["a", "b", "fast"]);
  chunks.add({ faster: 50 });
  assertEquals(chunks.growing(), ["a", "b", "fast"]);
  assertEquals(chunks.end("fast"), ["faster"]);
});

test("the third growing chunk passes its place on when it becomes one of the two oldest", () => {
  const chunks = joining({ a: 1, b: 100, slow: 1 });
  assertEquals(chunks.growing(), ["a", "b", "slow"]);
  chunks.add({ fast: 50 });
  assertEquals(chunks.growing(), ["a", "b", "slow"]);
  assertEquals(chunks.end("a"), ["fast"]);
});

test("the fastest chunk is chosen anew each time that the limit is reached", () => {
  const chunks = joining({ a: 100, b: 1, c: 1, slow: 2 });
  assertEquals(chunks.growing(), ["a", "b", "slow"]);
  chunks.end("a");
  chunks.add({ fast: 100 });
  assertEquals(chunks.growing(), ["b", "c", "fast"]);
});
