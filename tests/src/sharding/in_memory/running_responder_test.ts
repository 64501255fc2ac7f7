import { assertEquals } from "@std/assert";
import { InMemoryKind } from "../../../../src/keyed/actors/in_memory_kind.ts";
import { RunningKeysResponder } from "../../../../src/sharding/in_memory/running_responder.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";

test("a host repeats no keys if other hosts have answered some pages for its shards", async () => {
  const keys = Array.from({ length: 100 }, (_, n) => `${100 + n}`);
  const shard = { actors: { heldIds: () => keys.map((key) => `list/${key}`) } };
  const answers = new RunningKeysResponder({
    clock: new ManualClock(),
    peers: {} as never,
    shards: 256,
    hosted: new Map([["list", new InMemoryKind("list", () => ({}) as never, {})]]),
    kind: () => ({ own: { has: () => true, get: () => shard } }) as never,
    claimBlockingReason: () => undefined,
  });
  const firstKeyAfter = async (after?: string) => {
    const wanted = { listing: "one", prefix: "", after, limit: 1_000 };
    return (await answers.respond({ kind: "list", shards: [0], wanted })).keys[0];
  };
  assertEquals(await firstKeyAfter(), "100");
  assertEquals(await firstKeyAfter("105"), "106");
  assertEquals(await firstKeyAfter("150"), "151");
  answers.close();
});

/** The host "one", to which shard 0 is assigned, and shard 1 is not. Both are open if `keys` is given. */
function hostWith({ keys }: { keys?: string[] }): RunningKeysResponder {
  const shard = keys && { actors: { heldIds: () => keys.map((key) => `list/${key}`) } };
  const own = { has: () => shard !== undefined, get: () => shard };
  return new RunningKeysResponder({
    clock: new ManualClock(),
    peers: { self: "one" } as never,
    shards: 256,
    hosted: new Map([["list", new InMemoryKind("list", () => ({}) as never, {})]]),
    kind: () => ({ own, assignedNodes: ["one", "two"] }) as never,
    claimBlockingReason: () => undefined,
  });
}

const EVERY_KEY = { listing: "one", prefix: "", after: undefined, limit: 1_000 };

test("a host vouches for no unopened shard, which may inherit keys", async () => {
  assertEquals((await hostWith({}).respond({ kind: "list", shards: [0, 1], wanted: EVERY_KEY })).shards, []);
});

test("a host's answer has only its shards' share of a page", async () => {
  const answers = hostWith({ keys: Array.from({ length: 100 }, (_, n) => `${100 + n}`) });
  const { keys, isCut } = await answers.respond({ kind: "list", shards: [0], wanted: EVERY_KEY });
  answers.close();
  assertEquals({ count: keys.length, isCut }, { count: 16, isCut: true });
});
