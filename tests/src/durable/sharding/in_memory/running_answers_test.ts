import { assertEquals } from "@std/assert";
import { InMemoryKind } from "../../../../../src/durable/host/in_memory_kind.ts";
import { RunningAnswers } from "../../../../../src/durable/sharding/in_memory/running_answers.ts";
import { ManualClock } from "../../../../../src/testing/mod.ts";
import { test } from "../../../../support/pure.ts";

test("a host repeats no keys if other hosts have answered some pages for its shards", async () => {
  const keys = Array.from({ length: 100 }, (_, n) => `${100 + n}`);
  const shard = { actors: { heldIds: () => keys.map((key) => `list/${key}`) } };
  const answers = new RunningAnswers({
    clock: new ManualClock(),
    peers: {} as never,
    hasStore: false,
    shards: 256,
    hosted: new Map([["list", new InMemoryKind("list", () => ({}) as never, {})]]),
    kind: () => ({ own: { has: () => true, get: () => shard } }) as never,
    claimObstacle: () => undefined,
  });
  const firstKeyAfter = async (after?: string) => {
    const wanted = { listing: "one", prefix: "", after, limit: 1_000 };
    return (await answers.answer({ kind: "list", shards: [0], wanted })).keys[0];
  };
  assertEquals(await firstKeyAfter(), "100");
  assertEquals(await firstKeyAfter("105"), "106");
  assertEquals(await firstKeyAfter("150"), "151");
  answers.close();
});
