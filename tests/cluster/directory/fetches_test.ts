import { assertEquals } from "@std/assert";
import { CATCH_UP_MAX_MS, Fetches, RETRY_MS, type Wanted } from "../../../cluster/directory/fetches.ts";
import { SMALL_PAGE_BYTES } from "../../../cluster/directory/limits.ts";
import { test } from "../../support/pure.ts";

const WANTED: readonly Wanted[] = [{ id: "a", uid: 1, version: 3 }, { id: "b", uid: 2, version: 5 }];

test("a directory fetch is due for retry after RETRY_MS until it is stopped", () => {
  const fetches = new Fetches();
  assertEquals([fetches.nextAt, fetches.due(1e9), fetches.has("a")], [Infinity, [], false]);
  fetches.start("a", 100);
  fetches.start("b", 50);
  assertEquals([fetches.has("a"), fetches.nextAt], [true, 50 + RETRY_MS]);
  assertEquals([fetches.due(49 + RETRY_MS), fetches.due(50 + RETRY_MS)], [[], ["b"]]);
  fetches.start("b", 200);
  assertEquals(fetches.due(200 + RETRY_MS), ["a", "b"]);
  fetches.stop("a");
  assertEquals([fetches.has("a"), fetches.due(200 + RETRY_MS)], [false, ["b"]]);
});

test("a joining node has caught up once it has seen every directory version that its seed listed", () => {
  const fetches = new Fetches();
  const known = new Set<string>();
  const hasCaughtUp = (now: number) => fetches.hasCaughtUp(({ id, version }) => known.has(`${id}${version}`), now);
  fetches.synced(WANTED, 0); // not after a join
  assertEquals([hasCaughtUp(0), fetches.nextAt], [false, Infinity]);
  fetches.join(true);
  assertEquals(hasCaughtUp(1e9), false);
  fetches.synced(WANTED, 10);
  assertEquals([hasCaughtUp(20), fetches.nextAt], [false, 10 + CATCH_UP_MAX_MS]);
  known.add("a3");
  assertEquals(hasCaughtUp(30), false);
  known.delete("a3");
  known.add("b5");
  assertEquals([hasCaughtUp(40), hasCaughtUp(40), fetches.nextAt], [true, false, Infinity]);
});

test("a joining node waits at most CATCH_UP_MAX_MS for directories, and not after a cancelled join", () => {
  const fetches = new Fetches();
  fetches.join(true);
  fetches.synced(WANTED, 10);
  assertEquals(fetches.hasCaughtUp(() => false, 9 + CATCH_UP_MAX_MS), false);
  assertEquals(fetches.hasCaughtUp(() => false, 10 + CATCH_UP_MAX_MS), true);
  fetches.join(true);
  fetches.synced(WANTED, 10);
  fetches.join(false);
  assertEquals([fetches.hasCaughtUp(() => true, 1e9), fetches.nextAt], [false, Infinity]);
  fetches.join(true);
  fetches.synced([], 10);
  assertEquals(fetches.hasCaughtUp(() => false, 10), true);
});

test(
  "each seed reply adds directories for a joining node to fetch, without extending its deadline",
  () => {
    const fetches = new Fetches();
    const isKnown = ({ id }: Wanted) => id !== "b";
    fetches.join(true);
    fetches.synced([], 10); // a seed that starts itself
    assertEquals(fetches.hasCaughtUp(isKnown, 10), true);
    fetches.synced(WANTED, 20); // one that runs
    assertEquals([fetches.hasCaughtUp(isKnown, 30), fetches.nextAt], [false, 20 + CATCH_UP_MAX_MS]);
    fetches.synced(WANTED, 1_000);
    assertEquals([fetches.hasCaughtUp(isKnown, 1_000), fetches.nextAt], [false, 20 + CATCH_UP_MAX_MS]);
    assertEquals(fetches.hasCaughtUp(isKnown, 20 + CATCH_UP_MAX_MS), true);
  },
);

test("only entries that get closer to the wanted version prolong a join", () => {
  const fetches = new Fetches();
  const endAfter = (id: string, version: number, now: number) => (fetches.reached(id, version, now), fetches.nextAt);
  fetches.join(true);
  fetches.synced(WANTED, 0);
  assertEquals(endAfter("b", 2, 100), 100 + CATCH_UP_MAX_MS);
  // A refetch, the last page, and a node that joined later.
  for (const [id, version] of [["b", 1], ["b", 2], ["a", 3], ["c", 1]] as const) {
    assertEquals(endAfter(id, version, 200), 100 + CATCH_UP_MAX_MS);
  }
  assertEquals(endAfter("b", 3, 300), 300 + CATCH_UP_MAX_MS);
});

test("pages grow again after a pause of any length, and ever more rarely while larger ones are lost", () => {
  const fetches = new Fetches();
  function pagesUntilGrowth(retries: number): number {
    for (let n = 0; n <= retries; n++) fetches.start("a", 0);
    const small = fetches.bytesMaxOf("a");
    let pages = 0;
    for (; fetches.bytesMaxOf("a") === small; pages++) fetches.received("a", "a");
    return pages;
  }
  assertEquals([pagesUntilGrowth(5), pagesUntilGrowth(1), pagesUntilGrowth(1)], [1, 16, 256]);
});

test("the byte limit that a lost request sets for pages is lifted once large pages arrive", () => {
  const fetches = new Fetches();
  fetches.start("a", 0);
  fetches.start("a", RETRY_MS);
  assertEquals(fetches.bytesMaxOf("a"), SMALL_PAGE_BYTES);
  for (let pages = 0; pages < 20; pages++) fetches.received("a", "a");
  assertEquals(fetches.bytesMaxOf("a"), undefined);
});
