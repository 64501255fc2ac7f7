import { assert, assertEquals } from "@std/assert";
import { STABLE_MEMBERSHIP_MS } from "../../../../src/sharding/limits.ts";
import {
  assignByVersion,
  assignShards,
  shardsToGiveUp,
  shardsToTake,
} from "../../../../src/sharding/placement/placement.ts";
import { shardOf } from "../../../../src/keyed/shard_of.ts";

const nodes = (count: number) => Array.from({ length: count }, (_, at) => `node-${at}`);

/** How many shards each node has. */
function loadsOf(assignedNodes: readonly string[]): number[] {
  const loads = new Map<string, number>();
  for (const node of assignedNodes) loads.set(node, (loads.get(node) ?? 0) + 1);
  return [...loads.values()];
}

Deno.test("shardOf() returns fixed shards for known keys, because stored data depends on them", () => {
  assertEquals(["", "ada", "bob", "Ada 🛒"].map((key) => shardOf(key, 64)), [11, 14, 22, 12]);
});

Deno.test("keys that are alike are spread over all shards", () => {
  const counts = new Array<number>(64).fill(0);
  for (let n = 0; n < 64_000; n++) counts[shardOf(`customer-${n}`, 64)]!++;
  assert(Math.min(...counts) > 850 && Math.max(...counts) < 1_150, `${counts}`);
});

Deno.test("assignShards() gives the same placement for any order of the nodes", () => {
  const five = nodes(5);
  assertEquals(assignShards("cart", 64, five), assignShards("cart", 64, five.toReversed()));
  assertEquals(assignShards("cart", 64, []), []);
  assertEquals(new Set(assignShards("cart", 64, nodes(1))), new Set(["node-0"]));
});

Deno.test("assignShards() gives no node much more than its fair share", () => {
  for (const count of [2, 3, 5, 10, 30]) {
    const loads = loadsOf(assignShards("cart", 64, nodes(count)));
    assert(Math.max(...loads) <= Math.ceil(1.25 * 64 / count), `${count} nodes: ${loads}`);
  }
});

Deno.test("adding a node moves few more shards than its fair share", () => {
  let moved = 0;
  let share = 0;
  for (let kind = 0; kind < 50; kind++) {
    for (const count of [2, 3, 5, 9]) {
      const before = assignShards(`kind-${kind}`, 64, nodes(count));
      const after = assignShards(`kind-${kind}`, 64, nodes(count + 1));
      moved += before.filter((node, index) => node !== after[index]).length;
      share += 64 / (count + 1);
    }
  }
  assert(moved < 1.25 * share, `${moved} moved, where ${share} would do`);
});

Deno.test("no shard is placed on older code than it has had, in a rolling deployment of any size", () => {
  for (const size of [2, 3, 5, 8, 13, 30]) {
    const hosts = new Map(Array.from({ length: size }, (_, n) => [`shop-${n}`, 1]));
    let versions = new Array(64).fill(1);
    const settle = () => {
      const next = assignByVersion("cart", versions, hosts).map((place) => hosts.get(place)!);
      assertEquals(next.filter((version, index) => version < versions[index]), [], `${size} nodes`);
      versions = next;
    };
    for (const node of [...hosts.keys()]) {
      hosts.delete(node);
      settle();
      hosts.set(node, 2);
      settle();
    }
    assertEquals(assignByVersion("cart", versions, hosts), assignShards("cart", 64, [...hosts.keys()]));
  }
});

/** Twenty shards: the first half belongs to `a`, the other to `b`. */
const assignedNodes = Array.from({ length: 20 }, (_, index) => index < 10 ? "a" : "b");
const all = assignedNodes.map((_, index) => index);

Deno.test("a node releases misplaced shards a tenth at a time, once membership is stable", () => {
  const situation = { self: "a", assignedNodes };
  const stableMs = STABLE_MEMBERSHIP_MS;
  assertEquals(shardsToGiveUp(situation, { open: all, leaving: 0, stableMs }), [10, 11]);
  assertEquals(shardsToGiveUp(situation, { open: all, leaving: 1, stableMs }), [10]);
  assertEquals(shardsToGiveUp(situation, { open: all, leaving: 2, stableMs }), []);
  assertEquals(shardsToGiveUp(situation, { open: all, leaving: 0, stableMs: stableMs - 1 }), []);
  assertEquals(shardsToGiveUp(situation, { open: [1, 2, 3], leaving: 0, stableMs }), []);
});

Deno.test("a node claims the shards that are assigned to it and have no live owner", () => {
  const owned = [
    { kind: "cart", index: 0, epoch: 1, owner: undefined },
    { kind: "cart", index: 1, epoch: 2, owner: "a" },
    { kind: "cart", index: 2, epoch: 3, owner: "b" },
    { kind: "cart", index: 3, epoch: 4, owner: "ended" },
    { kind: "cart", index: 4, epoch: 5, owner: "silent for longer than its lease" },
    { kind: "cart", index: 15, epoch: 6, owner: undefined },
    { kind: "cart", index: 16, epoch: 7, owner: "a" },
  ].map((row) => ({ ...row, version: 0 }));
  const living = new Set(["a", "b", "ended"]);
  assertEquals(
    shardsToTake({ self: "a", assignedNodes }, owned, { liveNodes: living, hasEnded: (node) => node === "ended" }),
    [
      { index: 0 },
      { index: 1 },
      { index: 3, over: 4 },
      { index: 4 },
      { index: 16 },
    ],
  );
});
