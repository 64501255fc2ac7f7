import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import { Directory } from "../../../cluster/directory/directory.ts";
import type { DirectoryPage } from "../../../cluster/directory/entry.ts";
import { HEARD_REMOVALS_MAX, PAGE_MAX } from "../../../cluster/directory/limits.ts";
import { OwnEntries } from "../../../cluster/directory/own_entries.ts";
import { SeededRandom } from "../../../src/testing/seeded_random.ts";
import { pageOf, present, removed } from "../../support/cluster_records.ts";
import { sampleOf } from "../../support/long.ts";
import { test } from "../../support/pure.ts";

const permissions = "none";

/** Fetches pages until there is none, and returns how many there were. */
function catchUp(to: Directory, page: () => DirectoryPage | undefined): number {
  for (let count = 0;; count++) {
    const next = page();
    if (next === undefined) return count;
    assert(count < 1_000, "it never ends");
    const before = to.versionOf("owner", 1);
    to.take("owner", next);
    assert(next.since === 0 || to.versionOf("owner", 1) > before, "a page brings nothing");
  }
}

function textOf(directory: Directory): string {
  return [...directory.entries()].map(({ name, entryUid }) => `${name} ${entryUid}`).sort().join();
}

Deno.test({
  name: "a directory fetched alternately from its owner and from a relay converges to the owner's",
  permissions,
  fn() {
    for (let seed = 1; seed <= sampleOf(60); seed++) {
      const random = new SeededRandom(seed);
      const own = new OwnEntries(random, 100_000);
      const [helper, asker] = [new Directory(100_000), new Directory(100_000)];
      const fromOwner = (to: Directory) =>
        catchUp(to, () => {
          const { since, compacted } = to.requestOf("owner", 1);
          return own.page(1, since, compacted, random.next() < 0.3 ? 900 : undefined);
        });
      const fromHelper = () =>
        catchUp(asker, () => helper.page("owner", { ...asker.requestOf("owner", 1), until: own.version }));
      for (let round = 0; round < 30; round++) {
        for (let i = random.next() * (seed % 5 === 0 ? 1_500 : 40); i > 0; i--) {
          const name = `actor-${Math.floor(random.next() * (seed % 5 === 0 ? 3_000 : 60))}`;
          if (random.next() < 0.5) own.set(name, "A", false);
          else own.delete(name, "stopped");
        }
        if (random.next() < 0.8) fromOwner(helper);
        if (random.next() < 0.3) fromOwner(asker);
        else if (random.next() < 0.8) fromHelper();
      }
      fromOwner(helper);
      fromHelper();
      assertEquals(asker.versionOf("owner", 1), own.version, `seed ${seed}`);
      assertEquals(textOf(asker), textOf(helper), `seed ${seed}`);
      assertEquals([...asker.entries()].length, own.size);
    }
  },
});

Deno.test({
  name: "Directory.page() relays nothing for another uid, a partial copy or versions beyond the request",
  permissions,
  fn() {
    const own = new OwnEntries(new SeededRandom(1), 100);
    for (let i = 0; i < 10; i++) own.set(`actor-${i}`, "A", false);
    const [full, small] = [new Directory(100), new Directory(5)];
    for (const directory of [full, small]) directory.take("owner", own.page(1, 0, 0)!);
    const request = { uid: 1, since: 0, compacted: 0 };
    assertEquals(full.page("owner", request)?.changes.length, 10);
    assertEquals(full.page("owner", { ...request, until: 7 })?.version, 7);
    assertEquals(full.page("owner", { ...request, uid: 2 }), undefined);
    assertEquals(full.page("owner", { ...request, since: 10 }), undefined);
    assertEquals(full.page("nobody", request), undefined);
    assertEquals(small.page("owner", request), undefined);
  },
});

/** A directory that has fetched these pages of changes from the owner, one version each. */
function relayOf(pages: readonly DirectoryPage["changes"][]): Directory {
  const relay = new Directory(100_000);
  for (const [since, changes] of pages.entries()) relay.take("owner", pageOf({ since, version: since + 1, changes }));
  return relay;
}

const FIRST_REQUEST = { uid: 1, since: 0, compacted: 0 };

test("Directory.page() relays a large directory in pages of at most PAGE_MAX changes", () => {
  const relay = relayOf(Array.from({ length: PAGE_MAX + 1 }, (_, n) => [present(`actor-${n}`)]));
  const first = relay.page("owner", FIRST_REQUEST)!;
  const second = relay.page("owner", { ...FIRST_REQUEST, since: first.version });
  assertEquals([first.changes.length, second?.changes.length], [PAGE_MAX, 1]);
});

test("a relayed page reaches the owner's version even if the owner's last page had no changes", () => {
  assertEquals(relayOf([[present("bank")], []]).page("owner", FIRST_REQUEST)?.version, 2);
});

test("a relay forgets old removals, so names that come and go do not fill its log", () => {
  const names = Array.from({ length: 5 * HEARD_REMOVALS_MAX }, (_, n) => `actor-${n}`);
  const relay = relayOf(names.map((name) => [present(name), removed(name)]));
  assertLessOrEqual(relay.page("owner", FIRST_REQUEST)!.changes.length, 2 * HEARD_REMOVALS_MAX);
});
