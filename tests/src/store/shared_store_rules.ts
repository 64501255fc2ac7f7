// What the engine relies on, for every store that nodes share: the rules of `SharedStore`.

import { assertEquals, assertExists, assertNotEquals } from "@std/assert";
import type { SharedShard, SharedStore } from "../../../src/store/shared_store.ts";
import type { Claim } from "../../../src/store/store.ts";
import { batch, state, turn } from "../durable/engines.ts";

/** What each rule gets: a store without any rows, and a way to let its time pass. */
export interface SharedTrial {
  readonly store: SharedStore;
  /** Lets enough time pass for all leases that are not renewed to expire. */
  readonly silence: () => Promise<void>;
}

/** The contract tests of `SharedStore`: each rule and its check. */
export const SHARED_RULES: [sentence: string, check: (trial: SharedTrial) => Promise<void>][] = [];

function rule(...one: typeof SHARED_RULES[number]): void {
  SHARED_RULES.push(one);
}

/** Claims a shard, and asserts that the claim succeeds. */
async function taken(shard: SharedShard, node: string, over?: number): Promise<Claim> {
  const { claim } = await shard.take(node, { over });
  assertExists(claim, `${node} does not get the shard`);
  return claim;
}

const written = (entityId: string, text = "{}") => turn(entityId, { state: state(text) });

rule(
  "take() of an owned shard returns the current owner until its lease expires",
  async ({ store, silence }) => {
    const shard = store.shard("cart", 3);
    await store.renewLease("a");
    const { epoch } = await taken(shard, "a");
    assertEquals(await shard.take("b"), { owner: "a", epoch, version: 0 });
    await silence();
    assertNotEquals((await taken(shard, "b")).epoch, epoch);
  },
);

rule(
  "A shard can be taken immediately if its owner has ended its lease or the taker names its epoch",
  async ({ store }) => {
    const [first, second] = [store.shard("cart", 0), store.shard("cart", 1)];
    await store.renewLease("a");
    const { epoch } = await taken(first, "a");
    await taken(second, "a");
    await taken(first, "b", epoch);
    await store.endLease("a");
    await taken(second, "b");
  },
);

rule("take() of a shard in memory returns the run of its owner's latest claim", async ({ store }) => {
  const shard = store.shard("room", 0);
  await store.renewLease("a");
  for (const run of [2 ** 52, 7]) {
    const { claim } = await shard.take("a", { isInMemory: true, run });
    assertEquals(await shard.take("b"), { owner: "a", ownerRun: run, epoch: claim!.epoch, version: 0 });
  }
});

rule(
  "A node that takes its own shard again gets a new epoch, and the old epoch is fenced",
  async ({ store }) => {
    const shard = store.shard("cart", 0);
    await store.renewLease("a");
    const before = await taken(shard, "a");
    const claim = await taken(shard, "a");
    assertEquals((await shard.commit(before, batch(before, written("cart/x")))).kind, "fenced");
    assertEquals((await shard.commit(claim, batch(claim, written("cart/x")))).kind, "stored");
  },
);

rule("release() frees a shard, unless another node has taken it since", async ({ store }) => {
  const shard = store.shard("cart", 0);
  await store.renewLease("a");
  await store.renewLease("b");
  const old = await taken(shard, "a");
  await shard.release(old);
  await taken(shard, "b");
  await shard.release(old);
  assertEquals((await shard.take("a")).owner, "b");
});

rule(
  "Older code takes a shard of newer code only if there is no newer host, and never lowers its version",
  async ({ store }) => {
    const shard = store.shard("cart", 0);
    const { claim } = await shard.take("new", { version: 2 });
    await shard.release(claim!);
    assertEquals(await shard.take("old", { version: 1 }), { owner: undefined, epoch: claim!.epoch, version: 2 });
    const { claim: last, version } = await shard.take("old", { version: 1, isNewest: true });
    assertExists(last);
    assertEquals([version, (await store.owned(["cart"]))[0]!.version], [2, 2]);
  },
);

rule(
  "Each claim raises the epoch by exactly one, and neither a release nor a refused claim does",
  async ({ store }) => {
    const shard = store.shard("cart", 0);
    await store.renewLease("a");
    const first = await taken(shard, "a");
    await shard.take("b");
    await shard.release(first);
    const afterRelease = await taken(shard, "a");
    const repeated = await taken(shard, "a");
    const takenOver = await taken(shard, "b", repeated.epoch);
    assertEquals([afterRelease, repeated, takenOver].map(({ epoch }) => epoch - first.epoch), [1, 2, 3]);
  },
);

rule("An empty commit reports whether the shard claim is still valid", async ({ store }) => {
  const shard = store.shard("cart", 0);
  const old = await taken(shard, "a");
  assertEquals((await shard.commit(old, batch(old))).kind, "stored");
  const claim = await taken(shard, "b", old.epoch);
  assertEquals((await shard.commit(old, batch(old))).kind, "fenced");
  assertEquals((await shard.commit(claim, batch(claim))).kind, "stored");
});

rule("Each shard has its own commit position, events and outbox", async ({ store }) => {
  const [one, other] = [store.shard("cart", 0), store.shard("cart", 1)];
  const [mine, theirs] = [await taken(one, "a"), await taken(other, "a")];
  const tells = [{ target: "cart/y", text: "{}" }];
  assertEquals((await one.commit(mine, batch(mine, turn("cart/x", { state: state("1"), tells })))).kind, "stored");
  assertEquals((await other.commit(theirs, batch(theirs, written("cart/y", "2")))).kind, "stored");
  assertEquals((await one.tells(undefined)).map(({ target }) => target), ["cart/y"]);
  assertEquals(await other.tells(undefined), []);
  assertEquals((await other.load("cart/y")).state?.text, "2");
});

rule(
  "A tell from another shard is deleted by the commit that handles it, and a second commit is a duplicate",
  async ({ store }) => {
    const [one, other] = [store.shard("cart", 0), store.shard("order", 0)];
    const [mine, theirs] = [await taken(one, "a"), await taken(other, "b")];
    const tells = [{ target: "order/y", text: "{}" }];
    await one.commit(mine, batch(mine, turn("cart/x", { tells })));
    const { position, n } = (await one.tells(undefined))[0]!;
    const handles = () => turn("order/y", { state: state("1"), handled: { shard: one.id, position, n } });
    assertEquals((await other.commit(theirs, batch(theirs, handles()))).kind, "stored");
    assertEquals(await one.tells(undefined), []);
    const next = { ...theirs, position: theirs.position + 1 };
    assertEquals((await other.commit(next, batch(next, handles()))).kind, "duplicate");
  },
);

rule("owned() lists every shard that was ever taken, with its owner", async ({ store }) => {
  await store.renewLease("a");
  const claim = await taken(store.shard("cart", 5), "a");
  const free = await taken(store.shard("cart", 6), "a");
  await store.shard("cart", 6).release(free);
  await taken(store.shard("order", 1), "a");
  const owned = [...await store.owned(["cart"])].sort((a, b) => a.index - b.index);
  assertEquals(owned, [
    { kind: "cart", index: 5, epoch: claim.epoch, owner: "a", version: 0 },
    { kind: "cart", index: 6, epoch: free.epoch, owner: undefined, version: 0 },
  ]);
});

rule("renewLease() returns the live nodes and the store's time", async ({ store, silence }) => {
  await store.renewLease("a");
  const { now, nodes } = await store.renewLease("b");
  assertEquals([...nodes].sort(), ["a", "b"]);
  await store.endLease("b");
  assertEquals((await store.renewLease("a")).nodes, ["a"]);
  await silence();
  const later = await store.renewLease("c");
  assertEquals(later.nodes, ["c"]);
  assertEquals(later.now > now, true);
});

rule("renewLease() returns the id of the same node's previous heartbeat", async ({ store }) => {
  const first = await store.renewLease("a");
  await store.renewLease("b");
  const second = await store.renewLease("a");
  assertNotEquals(second.beat, first.beat);
  assertEquals([first.beatBefore, second.beatBefore], [undefined, first.beat]);
});

rule("Keys are listed over all shards in their order, in pages", async ({ store }) => {
  for (const [index, keys] of [["a", "d"], ["b"], ["c", "e"]].entries()) {
    const shard = store.shard("cart", index);
    const claim = await taken(shard, "n");
    await shard.commit(claim, batch(claim, ...keys.map((key) => written(`cart/${key}`))));
  }
  assertEquals(await store.keys("cart", { prefix: "", after: undefined, limit: 3 }), ["a", "b", "c"]);
  assertEquals(await store.keys("cart", { prefix: "", after: "c", limit: 3 }), ["d", "e"]);
});

rule("A projection cursor only moves forward, so a stale owner cannot rewind it", async ({ store }) => {
  const shard = store.shard("cart", 0);
  await taken(shard, "a");
  await shard.moveCursor("search", 2_048);
  await shard.moveCursor("search", 1_024);
  assertEquals(await shard.cursor("search"), 2_048);
});
