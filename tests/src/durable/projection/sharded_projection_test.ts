import { assert, assertEquals } from "@std/assert";
import type { Entities } from "../../../../src/durable/mod.ts";
import { PROJECTION_STOP_WAIT_MS } from "../../../../src/durable/leases/limits.ts";
import { Delay } from "../../../../src/base/waiting/delay.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { add, host, Sums, Total } from "../../sharding/sums.ts";
import { addAll, count, Counters, hosting, KEYS, Sum } from "../../sharding/counters.ts";

/** Starts a node whose consumer takes `ms` for a batch, and notes the key of each event. */
async function projecting(nodes: Nodes, id: string, { ms, seen }: { ms: number; seen: string[] }) {
  const entities = await nodes.start(id, hosting(0));
  const projection = entities.project("search", Counters, Sum, async (events) => {
    await new Delay(nodes.clock, ms).over;
    seen.push(...events.map(({ key }) => key));
  });
  return { entities, projection };
}

Deno.test("a projection gets the events of every shard on its owner node, and loses none", async () => {
  await using nodes = new Nodes();
  const told = new Map<number, string>();
  const into = (id: string) => (events: readonly { readonly id: number; readonly key: string }[]) => {
    for (const event of events) told.set(event.id, `${id} ${event.key}`);
  };
  const open = (entities: Entities, id: string) => {
    host(entities);
    entities.project("search", Sums, Total, into(id));
  };
  const [a] = [await nodes.start("a", open), await nodes.start("b", open)];
  await nodes.clock.advance(1_000);
  const keys = Array.from({ length: 50 }, (_, n) => `${n}`);
  const round = () => nodes.run(Promise.all(keys.map((key) => a.at(Sums, key).send(add(1)))));
  await round();
  await nodes.clock.advance(100);
  assertEquals(told.size, 50);
  assertEquals(new Set([...told.values()].map((text) => text[0])), new Set(["a", "b"]));
  nodes.network.kill("b");
  nodes.stop("b");
  await round();
  await nodes.clock.advance(2_000);
  assertEquals(told.size, 100);
});

Deno.test("a projection that hangs holds up neither a move nor the handover of a node that closes", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 4 }));
  const { entities: a } = await projecting(nodes, "a", { ms: 60_000, seen: [] });
  await nodes.run(addAll(a));
  const { entities: b } = await projecting(nodes, "b", { ms: 60_000, seen: [] });
  for (let ms = 0; ms < 9_000; ms += 700) {
    await nodes.clock.advance(700);
    await nodes.run(addAll(b), 100);
  }
  assert(count(nodes, "a", "shard-given-up") > 0);
  a.close();
  await nodes.clock.advance(PROJECTION_STOP_WAIT_MS + 100);
  await nodes.run(addAll(b), 100);
  assertEquals(count(nodes, "b", "shard-taken"), 4);
});

Deno.test("a projection batch that finishes soon after a handover starts is not redelivered by the next owner", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 4 }));
  const seen: string[] = [];
  const { entities: a } = await projecting(nodes, "a", { ms: 200, seen });
  await nodes.run(addAll(a));
  const { projection } = await projecting(nodes, "b", { ms: 200, seen });
  await nodes.run(a.close());
  await nodes.run(projection.caughtUp());
  assertEquals(seen.toSorted(), KEYS.toSorted());
});

Deno.test("caughtUp() waits for shards that are not open yet, and for those of other nodes", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 8 }));
  const first = await nodes.start("first", hosting(0));
  await nodes.run(addAll(first));
  await nodes.run(first.close());
  const seen: string[] = [];
  const { entities, projection } = await projecting(nodes, "a", { ms: 10, seen });
  await projecting(nodes, "b", { ms: 3_000, seen });
  await nodes.run(projection.caughtUp());
  assertEquals(seen.length, KEYS.length);
  await nodes.run(addAll(entities));
  await nodes.run(projection.caughtUp());
  assertEquals(seen.length, 2 * KEYS.length);
});
