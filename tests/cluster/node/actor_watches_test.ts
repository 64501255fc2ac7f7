import { assertEquals, assertNotStrictEquals, assertStrictEquals } from "@std/assert";
import { ActorWatches } from "../../../cluster/node/actor_watches.ts";
import type { Location } from "../../../cluster/directory/entry.ts";
import type { StopReason } from "../../../mod.ts";
import { locationOf } from "../../support/cluster_records.ts";

const permissions = "none";

/** Watches over a directory that the test writes. */
function stage() {
  const hosts: Location[] = [];
  const watches = new ActorWatches({
    lookup: (name) => hosts.find((host) => host.name === name),
    hosts: (name) => hosts.filter((host) => host.name === name),
    lastReplies: () => undefined,
  });
  const heard: string[] = [];
  const watch = (name = "bank", key = "k", label = name) =>
    watches.watchable(name, key).watch((reason: StopReason) => heard.push(`${label} ${reason}`));
  const remove = (location: Location, reason: string) => {
    hosts.splice(hosts.indexOf(location), 1);
    watches.gone(location, reason);
  };
  return { hosts, watches, heard, watch, remove };
}

Deno.test({
  name: "a cluster watch fires once with the remote reason, and maps an unknown reason to `stopped`",
  permissions,
  fn() {
    for (
      const [reason, told] of [["failed", "failed"], ["node-down", "node-down"], ["of a later version", "stopped"]]
    ) {
      const { hosts, heard, watch, remove } = stage();
      const bank = locationOf();
      hosts.push(bank, locationOf({ name: "other" }));
      watch();
      watch("other");
      remove(bank, reason!);
      assertEquals(heard, [`bank ${told}`]);
      hosts.push(bank);
      remove(bank, "stopped");
      assertEquals(heard.length, 1);
    }
  },
});

Deno.test({
  name: "a cluster watch is bound to one registration, not to other holders of the name",
  permissions,
  fn() {
    const { hosts, watches, heard, watch, remove } = stage();
    const bank = locationOf({ uid: 5, entryUid: 7 });
    hosts.push(bank);
    watch();
    watches.gone(locationOf({ uid: 4, entryUid: 7 }), "node-down");
    watches.gone(locationOf({ uid: 5, entryUid: 6 }), "stopped");
    watches.gone(locationOf({ node: "node-2", uid: 5, entryUid: 7 }), "node-down");
    assertEquals(heard, []);
    remove(bank, "failed");
    const later = locationOf({ uid: 5, entryUid: 8 });
    hosts.push(later);
    remove(later, "stopped");
    assertEquals(heard, ["bank failed"]);
  },
});

Deno.test({
  name: "a change of actorType does not fire a cluster watch",
  permissions,
  fn() {
    const { hosts, watches, heard, watch, remove } = stage();
    const [before, after] = [locationOf(), locationOf({ actorType: "Better" })];
    hosts.push(before);
    watch();
    hosts.splice(0, 1, after);
    watches.gone(before, "");
    assertEquals(heard, []);
    remove(after, "stopped");
    assertEquals(heard, ["bank stopped"]);
  },
});

Deno.test({
  name: "a cluster watch fires when its entry is replaced by another actor or a restarted node",
  permissions,
  fn() {
    for (const change of [{ entryUid: 8 }, { uid: 6 }]) {
      const { hosts, watches, heard, watch } = stage();
      const before = locationOf({ uid: 5, entryUid: 7 });
      hosts.push(before);
      watch();
      hosts.splice(0, 1, { ...before, ...change });
      watches.gone(before, "");
      assertEquals(heard, ["bank stopped"]);
    }
  },
});

Deno.test({
  name: "a watch of an unregistered name fires asynchronously, unless it is cancelled first",
  permissions,
  async fn() {
    const { heard, watch } = stage();
    watch("nobody");
    watch("nobody either").cancel();
    assertEquals(heard, []);
    await undefined;
    assertEquals(heard, ["nobody stopped"]);
  },
});

Deno.test({
  name: "a cancelled cluster watch never fires",
  permissions,
  fn() {
    const { hosts, heard, watch, remove } = stage();
    const bank = locationOf();
    hosts.push(bank);
    const first = watch("bank", "k", "first");
    watch("bank", "k", "second");
    first.cancel();
    first.cancel();
    remove(bank, "stopped");
    assertEquals(heard, ["second stopped"]);
  },
});

Deno.test({
  name: "after the local node has left, current and later watches get every reason except node-down",
  permissions,
  async fn() {
    const { hosts, watches, heard, watch, remove } = stage();
    const [bank, own] = [locationOf(), locationOf({ name: "own" })];
    hosts.push(bank, own);
    watch("bank", "k", "early");
    watch("own");
    watches.close();
    watch("bank", "k", "late");
    remove(bank, "node-down");
    remove(own, "failed");
    await undefined;
    assertEquals(heard, ["own failed"]);
  },
});

Deno.test({
  name: "addresses with the same name and key share one watch target",
  permissions,
  fn() {
    const { watches } = stage();
    const one = watches.watchable("bank", "k");
    assertStrictEquals(watches.watchable("bank", "k"), one);
    assertNotStrictEquals(watches.watchable("bank", "l"), one);
    assertNotStrictEquals(watches.watchable("a", "b\0c"), watches.watchable("a\0b", "c"));
  },
});
