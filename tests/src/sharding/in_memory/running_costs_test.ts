// What `entities.running` and `entities.locate` cost: requests, scans of the keys, and reads of the store.

import { assertEquals } from "@std/assert";
import { systemClock } from "../../../../src/base/clock.ts";
import { ExclusiveActors } from "../../../../src/keyed/actors/exclusive_actors.ts";
import { OwnerReads } from "../../../../src/durable/ownership/owner_reads.ts";
import { test } from "../../../support/pure.ts";
import { Lists, testBoth, testWithoutStore, testWithStore } from "../exclusive/fleet.ts";
import { interceptQuestions, LONG_KEYS, startHosts } from "./running_fleet.ts";

/** Counts the ids that are copied out of the shards. */
function countCopiedIds() {
  const { heldIds } = ExclusiveActors.prototype;
  const copied = { count: 0, [Symbol.dispose]: () => void Object.assign(ExclusiveActors.prototype, { heldIds }) };
  ExclusiveActors.prototype.heldIds = function () {
    copied.count += this.size;
    return heldIds.call(this);
  };
  return copied;
}

/** Collects the distinct reads of the store that lookups wait for. */
function collectOwnerReads() {
  const { after } = OwnerReads.prototype;
  const reads = new Set();
  OwnerReads.prototype.after = function (number) {
    const read = after.call(this, number);
    reads.add(read);
    return read;
  };
  return Object.assign(reads, { [Symbol.dispose]: () => void Object.assign(OwnerReads.prototype, { after }) });
}

testBoth("on three hosts, a lookup takes one request, and a listing of 100 keys one to each host", async (fleet) => {
  await startHosts(fleet, ["one", "two", "three"]);
  const web = await fleet.start("web");
  await fleet.add(web, "x", Array.from({ length: 100 }, (_, n) => `${n}`));
  const hosts = new Set(fleet.running.map(({ node }) => node)).size;
  let requests = 0;
  using _ = interceptQuestions(() => void requests++);
  const requestsOf = async (call: Promise<unknown>) => {
    requests = 0;
    await fleet.sim.run(call);
    return requests;
  };
  assertEquals(
    {
      known: await requestsOf(web.entities.locate(Lists, "7")),
      unknown: await requestsOf(web.entities.locate(Lists, "mistyped")),
      all: await requestsOf(Array.fromAsync(web.entities.running(Lists))),
      limited: await requestsOf(Array.fromAsync(web.entities.running(Lists, { limit: 10 }))),
    },
    { known: 1, unknown: 1, all: hosts, limited: hosts },
  );
});

testWithoutStore("a listing of several pages scans the keys once", async (fleet) => {
  const [one] = await startHosts(fleet, ["one"]);
  await fleet.add(one!, "x", LONG_KEYS);
  using copied = countCopiedIds();
  assertEquals((await fleet.sim.run(Array.fromAsync(one!.entities.running(Lists)))).length, LONG_KEYS.length);
  assertEquals(copied.count, LONG_KEYS.length);
});

testWithoutStore("a host forgets a listing after 30 s, or for 32 later ones, and then scans again", async (fleet) => {
  const [one] = await startHosts(fleet, ["one"]);
  const keys = LONG_KEYS.slice(0, 200);
  await fleet.add(one!, "x", keys);
  using copied = countCopiedIds();
  const begin = async () => {
    const listing = one!.entities.running(Lists);
    await fleet.sim.run(listing.next());
    return listing;
  };
  const scansToFinish = async (listing: AsyncIterable<{ key: string }>) => {
    copied.count = 0;
    assertEquals(await fleet.sim.run(Array.fromAsync(listing, ({ key }) => key)), keys.slice(1));
    return copied.count / keys.length;
  };
  const slow = await begin();
  await fleet.sim.advance(31_000);
  assertEquals(await scansToFinish(slow), 1);
  const listings = [];
  for (let count = 0; count < 33; count++) listings.push(await begin());
  assertEquals(
    { second: await scansToFinish(listings[1]!), first: await scansToFinish(listings[0]!) },
    { second: 0, first: 1 },
  );
});

testWithStore("1,000 concurrent lookups of unknown keys share one read of the store", async (fleet) => {
  await startHosts(fleet, ["one", "two", "three"]);
  const web = await fleet.start("web");
  await fleet.sim.advance(2_000);
  fleet.sim.setDelay([1, 30], ["one", "two", "three"], ["web"]);
  using reads = collectOwnerReads();
  const lookups = Array.from({ length: 1_000 }, (_, n) => web.entities.locate(Lists, `${n}`));
  assertEquals(new Set(await fleet.sim.run(Promise.all(lookups))), new Set([undefined]));
  assertEquals(reads.size, 1);
}, 64);

testWithStore("a lookup does not trust a read of the store from before its key started", async (fleet) => {
  const [one] = await startHosts(fleet, ["one"]);
  const web = await fleet.start("web");
  assertEquals(await fleet.sim.run(web.entities.locate(Lists, "a")), undefined);
  await fleet.add(one!, "x", ["a"]);
  // The host vouches for nothing, as during a move, so the first attempt has only the store's word.
  let attempts = 0;
  using _ = interceptQuestions(() => attempts++ === 0 ? { kind: "reply", value: { shards: [], keys: [] } } : undefined);
  assertEquals(await fleet.sim.run(web.entities.locate(Lists, "a")), { key: "a", node: "one" });
});

test("lookups that begin during a read of the store share the next one, which waits for it", async () => {
  const queries: PromiseWithResolvers<unknown[]>[] = [];
  const store = { owned: () => queries[queries.push(Promise.withResolvers()) - 1]!.promise };
  const reads = new OwnerReads(store as never, "list");
  const first = reads.after(reads.startedCount);
  await systemClock.yield();
  const later = [reads.after(reads.startedCount), reads.after(reads.startedCount)];
  await systemClock.yield();
  assertEquals(queries.length, 1);
  queries[0]!.resolve([]);
  await systemClock.yield();
  queries[1]!.resolve([{ index: 3, owner: "one" }]);
  const sizes = await Promise.all([first, ...later].map(async ({ claimed }) => (await claimed).size));
  assertEquals({ sizes, queries: queries.length }, { sizes: [0, 1, 1], queries: 2 });
});
