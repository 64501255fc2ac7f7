// How one node treats routes that contradict the placement. The other nodes are scripted. In virtual time.

import { assertEquals } from "@std/assert";
import { LEASE_REDIRECTS } from "../../../../src/durable/ownership/lease_ownership.ts";
import { GOSSIP_REDIRECTS } from "../../../../src/sharding/ownership/gossip_ownership.ts";
import { assignByVersion } from "../../../../src/sharding/placement/placement.ts";
import type { PeerResponse } from "../../../../src/sharding/protocol/peer_response.ts";
import { ShardedKind, type ShardedKindOptions } from "../../../../src/sharding/routing/sharded_kind.ts";
import { ManualClock } from "../../../../src/testing/manual_clock.ts";
import { test } from "../../../support/pure.ts";

const HOSTS = new Map([["one", 1], ["two", 1]]);
const ASSIGNED = assignByVersion("room", [0], HOSTS)[0]!;
const OTHER = ASSIGNED === "one" ? "two" : "one";

/** A kind with one shard, whose assigned node redirects each request to the other host, which never replies. */
function openKind({ self, hasStore }: { readonly self: string; readonly hasStore: boolean }) {
  const clock = new ManualClock();
  const ask = (node: string): Promise<PeerResponse> =>
    node === ASSIGNED ? Promise.resolve({ kind: "moved", to: OTHER }) : new Promise(() => {});
  const kind = new ShardedKind({
    ...{ name: "room", shards: 1, clock, peers: { self, ask } },
    ownership: { redirects: hasStore ? LEASE_REDIRECTS : GOSSIP_REDIRECTS },
  } as unknown as ShardedKindOptions);
  kind.setHosts(HOSTS);
  return { kind, clock };
}

for (const hasStore of [false, true]) {
  test(hasStore ? "with a store, a redirect does not expire" : "without a store, a redirect expires", async () => {
    const { kind, clock } = openKind({ self: "web", hasStore });
    kind.trySend("room/a", { type: "say" });
    await clock.advance(900);
    assertEquals(kind.ownerOf("room/a"), OTHER);
    await clock.advance(200);
    assertEquals(kind.ownerOf("room/a"), hasStore ? OTHER : ASSIGNED);
  });
}
