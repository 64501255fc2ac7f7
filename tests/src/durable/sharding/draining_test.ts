// Handovers of ordinary actors that take long to stop. In virtual time.

import { assertEquals, assertRejects } from "@std/assert";
import { Actor, HandlerAbandonedError, type Message } from "../../../../mod.ts";
import { type Entities, entity } from "../../../../src/durable/mod.ts";
import { LEASE_MS, TRIED_KEPT_MS } from "../../../../src/durable/common/limits.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "./nodes.ts";

interface Work extends Message<string> {
  readonly type: "work";
  readonly ms: number;
  /** The key that is asked afterwards. */
  readonly next?: string;
}
const Workers = entity<Work>("worker");

/** Starts the nodes "a", which has all shards, and "b". `running` has an entry such as "ada@a" for each actor. */
async function start(nodes: Nodes, stopTimeout: number): Promise<{ a: Entities; running: Set<string> }> {
  const running = new Set<string>();
  const host = (entities: Entities, id: string) =>
    entities.hostInMemory(Workers, (key) =>
      new class extends Actor<Work> {
        override started(): void {
          running.add(`${key}@${id}`);
        }
        override stopped(): void {
          running.delete(`${key}@${id}`);
        }
        async work({ ms, next }: Work): Promise<string> {
          await new Promise<void>((resolve) => void nodes.clock.schedule(ms, resolve));
          return next === undefined ? id : await entities.at(Workers, next).send({ type: "work", ms: 0 });
        }
      }(), { always: ["ada", "bob"], stopTimeout });
  const a = await nodes.start("a", host);
  await nodes.clock.advance(100);
  await nodes.start("b", host);
  await nodes.clock.advance(100);
  return { a, running };
}

Deno.test("a singleton does not start elsewhere while a closing node drains it for longer than the lease", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const { a, running } = await start(nodes, Infinity);
  a.at(Workers, "ada").trySend({ type: "work", ms: 2 * LEASE_MS });
  a.close();
  await nodes.clock.advance(1.5 * LEASE_MS);
  assertEquals(running, new Set(["ada@a"]));
  await nodes.clock.advance(LEASE_MS);
  assertEquals(running, new Set(["ada@b", "bob@b"]));
});

Deno.test("a closing node that loses the store stops the singletons that still wait for their handover", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 7 }));
  const { a, running } = await start(nodes, Infinity);
  a.at(Workers, "ada").trySend({ type: "work", ms: 2 * LEASE_MS });
  a.close();
  await nodes.clock.advance(100);
  assertEquals(running, new Set(["ada@a", "bob@a"]));
  nodes.link("a").isCut = true;
  await nodes.clock.advance(0.8 * LEASE_MS);
  assertEquals(running, new Set(["ada@a"]));
});

Deno.test("a handler that asks a key of its own shard holds up the handover for its stopTimeout at most", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const { a } = await start(nodes, 100);
  const stuck = a.at(Workers, "ada").send({ type: "work", ms: 10, next: "bob" });
  const queued = a.at(Workers, "ada").send({ type: "work", ms: 0 });
  await nodes.run(Promise.all([assertRejects(() => stuck, HandlerAbandonedError), a.close()]), 200);
  assertEquals(await nodes.run(queued), "b");
});

Deno.test("a message of trySend() outlasts a slow handover", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const { a, running } = await start(nodes, Infinity);
  const sender = await nodes.start("sender", () => {});
  a.at(Workers, "ada").trySend({ type: "work", ms: 2 * TRIED_KEPT_MS });
  a.close();
  await nodes.clock.advance(100);
  sender.at(Workers, "cy").trySend({ type: "work", ms: 0 });
  await nodes.clock.advance(3 * TRIED_KEPT_MS);
  assertEquals(running, new Set(["ada@b", "bob@b", "cy@b"]));
});
