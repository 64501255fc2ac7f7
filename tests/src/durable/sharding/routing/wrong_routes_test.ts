// How one node treats routes that contradict the placement. The other nodes are scripted. In virtual time.

import { assertEquals } from "@std/assert";
import { STABLE_MEMBERSHIP_MS } from "../../../../../src/durable/sharding/limits.ts";
import { assignByVersion } from "../../../../../src/durable/sharding/placement/placement.ts";
import type { PeerResponse } from "../../../../../src/durable/sharding/protocol/peer_response.ts";
import { ShardedKind, type ShardedKindOptions } from "../../../../../src/durable/sharding/routing/sharded_kind.ts";
import { ManualClock } from "../../../../../src/testing/manual_clock.ts";
import { test } from "../../../../support/pure.ts";

const HOSTS = new Map([["one", 1], ["two", 1]]);
const ASSIGNED = assignByVersion("room", [0], HOSTS)[0]!;
const OTHER = ASSIGNED === "one" ? "two" : "one";

/** A kind with one shard, whose assigned node redirects each request to the other host, which never replies. */
function openKind({ self, hasStore }: { readonly self: string; readonly hasStore: boolean }) {
  const clock = new ManualClock();
  const claims: number[] = [];
  const ask = (node: string): Promise<PeerResponse> =>
    node === ASSIGNED ? Promise.resolve({ kind: "moved", to: OTHER }) : new Promise(() => {});
  const kind = new ShardedKind({
    ...{ name: "room", shards: 1, hasStore, clock, peers: { self, ask } },
    hosted: () => {},
    claim: (index: number) => void claims.push(index),
  } as unknown as ShardedKindOptions);
  kind.setHosts(HOSTS);
  return { kind, clock, claims };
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

test("once the hosts are stable, a message by an old route is redirected, and opens no shard", async () => {
  const { kind, clock, claims } = openKind({ self: OTHER, hasStore: false });
  await clock.advance(STABLE_MEMBERSHIP_MS);
  const request = { type: "deliver", stream: "room/a", message: { type: "say" }, bounces: 0 } as const;
  const call = { timeout: 1_000, signal: new AbortController().signal, accepted: () => {}, isAsk: true };
  const response = await kind.receiver.receive(0, request, call);
  assertEquals({ response, claims }, { response: { kind: "moved", to: ASSIGNED }, claims: [] });
  // A sender that asks first may know of a change that this node has not heard of.
  await kind.receiver.owns(0);
  assertEquals(claims, [0]);
});
