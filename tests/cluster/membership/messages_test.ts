import { assertEquals, assertGreaterOrEqual, assertLess, assertNotEquals } from "@std/assert";
import { type Body, bytesOf, clusterTag, isBulk } from "../../../cluster/membership/messages.ts";
import { ClusterCodec } from "../../../cluster/wire/cluster_codec.ts";
import { CLUSTER, memberOf, updateOf } from "../../support/members.ts";
import { test } from "../../support/pure.ts";

test("clusterTag differs between clusters, and is an unsigned 32-bit integer", () => {
  const tags = Array.from({ length: 1_000 }, (_, i) => clusterTag(`cluster-${i}`));
  assertEquals(new Set(tags).size, 1_000);
  for (const tag of tags) assertEquals(tag, tag >>> 0);
  assertNotEquals(clusterTag(""), clusterTag("a"));
});

test("bytesOf() is a close upper bound on an update's encoded size, including non-ASCII ids", () => {
  const codec = new ClusterCodec();
  const size = (updates: ReturnType<typeof updateOf>[]) =>
    codec.encodePacket({ cluster: CLUSTER, sender: memberOf("a"), body: { kind: "gossip" }, updates }).length;
  const large = Number.MAX_SAFE_INTEGER;
  for (const id of ["b", "node-17", "ä", "ノード-1", "🎬🎬", "x".repeat(250)]) {
    for (const numbers of [{}, { uid: large, incarnation: large, version: large }]) {
      const update = updateOf(id, { ...numbers, status: "suspect", from: id, isPortClosed: true });
      // Twenty of them, so that the length of the packet itself plays no part.
      const bytes = (size(Array.from({ length: 20 }, () => update)) - size([])) / 20;
      assertGreaterOrEqual(bytesOf(update), Math.floor(bytes), id);
      assertLess(bytesOf(update) - bytes, 40, id);
    }
  }
});

test("isBulk() is true only for digest, state and refusal packets", () => {
  const target = { id: "b", uid: 1 };
  const bodies: Body[] = [
    { kind: "ping", sequence: 1, target },
    { kind: "ack", sequence: 1 },
    { kind: "ping-req", sequence: 1, target, addr: "b:1" },
    { kind: "nack", sequence: 1 },
    { kind: "gossip" },
    { kind: "digest", digest: 1, isJoin: false },
    { kind: "state", records: [], wantsReply: true },
    { kind: "refusal", code: "cluster", message: "" },
  ];
  assertEquals(bodies.filter(isBulk).map(({ kind }) => kind), ["digest", "state", "refusal"]);
});
