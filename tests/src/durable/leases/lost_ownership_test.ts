// What a node and its senders are left with after the store or an owner was lost for a while. In virtual time.

import { assertEquals, assertRejects } from "@std/assert";
import type { Message } from "../../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  type Entities,
  entity,
  OwnerLostError,
} from "../../../../src/durable/mod.ts";
import { LEASE_MS } from "../../../../src/keyed/limits.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "../../sharding/nodes.ts";

interface SetAlarm extends Message {
  readonly type: "set";
}
interface Ring extends Message<number> {
  readonly type: "ring";
}
const Alarms = entity<SetAlarm | Ring>("alarm");
const ALARM_MS = 30_000;
const KEYS = Array.from({ length: 20 }, (_, n) => `key-${n}`);

/** A test hears alarms through `rung`: a message that asked would itself wake the shard. */
function hosting(rung: (key: string) => void): (entities: Entities) => void {
  class Alarm extends DurableActor<SetAlarm | Ring, { rings: number }> {
    set(_: SetAlarm, ctx: DurableContext<SetAlarm | Ring>): void {
      ctx.runLater(ALARM_MS, { type: "ring" });
    }
    ring(_: Ring, ctx: DurableContext<SetAlarm | Ring>): number {
      rung(ctx.key);
      return ++this.state.rings;
    }
  }
  return (entities) => entities.host(Alarms, () => new Alarm({ rings: 0 }));
}

function sendAll(entities: Entities, message: SetAlarm | Ring): Promise<unknown> {
  return Promise.all(KEYS.map((key) => entities.at(Alarms, key).send(message)));
}

Deno.test("timers go off in a shard that returns to a node which never noticed that it had lost it", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 4 }));
  const rung = new Set<string>();
  const host = hosting((key) => rung.add(key));
  const [a] = [await nodes.start("a", host), await nodes.start("b", host)];
  await nodes.clock.advance(1_000);
  await nodes.run(sendAll(a, { type: "ring" }));
  rung.clear();
  // A node that its peers believe to be dead loses its shards, and is not told.
  nodes.network.kill("b");
  await nodes.clock.advance(100);
  await nodes.run(sendAll(a, { type: "set" }));
  nodes.network.revive("b");
  await nodes.clock.advance(ALARM_MS + 1_000);
  assertEquals(rung, new Set(KEYS));
});

Deno.test("timers go off in a shard whose release did not reach the store", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 4 }));
  const rung = new Set<string>();
  const host = hosting((key) => rung.add(key));
  await nodes.run(sendAll(await nodes.start("a", host), { type: "set" }));
  await nodes.start("b", host);
  await nodes.clock.advance(3_000);
  nodes.link("a").isCut = true;
  await nodes.clock.advance(LEASE_MS / 2);
  nodes.link("a").isCut = false;
  await nodes.clock.advance(ALARM_MS);
  assertEquals(rung, new Set(KEYS));
});

Deno.test("an ask whose retries fail after its owner was lost rejects with OwnerLostError, not as undelivered", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 4 }));
  const a = await nodes.start("a", () => {});
  const b = await nodes.start("b", hosting(() => nodes.network.cut("a", "b", true)));
  const ask = a.at(Alarms, "ada", { idempotencyKey: "once" }).send({ type: "ring" }, { timeout: 2_000 });
  await nodes.run(assertRejects(() => ask, OwnerLostError));
  assertEquals(await nodes.run(b.at(Alarms, "ada").send({ type: "ring" })), 2, "the first one was stored");
});

Deno.test("a node does not take back a shard that it has just handed over, though messages still come to it", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 4 }));
  const host = hosting(() => {});
  await nodes.start("a", host);
  const sender = await nodes.start("sender", () => {});
  await nodes.run(sendAll(sender, { type: "ring" }));
  await nodes.start("b", host);
  await nodes.clock.advance(3_000);
  await nodes.run(sendAll(sender, { type: "ring" }));
  nodes.link("b").slowMs = 200;
  const count = (kind: string) => nodes.events.get("a")!.filter((event) => event.kind === kind).length;
  while (count("shard-given-up") === 0) await nodes.clock.advance(10);
  await nodes.run(sendAll(sender, { type: "ring" }));
  assertEquals(count("shard-taken"), 4);
});
