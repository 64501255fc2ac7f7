// The guarantees of `examples/guide/concepts/guarantees.md` about durable actors and workflows on several nodes.

import { assertEquals, assertRejects } from "@std/assert";
import { ask, AskTimeoutError, type Clock, MessageError } from "../../../mod.ts";
import { DurableMethodActor, type Entities, entity, workflow } from "../../../src/durable/mod.ts";
import { LEASE_MS } from "../../../src/keyed/limits.ts";
import { AuditedStore } from "../../support/audited.ts";
import { add, Plain, PlainAccount } from "../durable/accounts.ts";
import { delay } from "../workflow/jobs.ts";
import { Nodes } from "./nodes.ts";

const DAY = 86_400_000;

function skewed(clock: Clock, offsetMs: number, speed: number): Clock {
  return {
    tickMs: clock.tickMs,
    now: () => offsetMs + speed * clock.now(),
    schedule: (ms, callback) => clock.schedule(ms / speed, callback),
    yield: () => clock.yield(),
  };
}

/** Cuts "old" off from "new", and from the store until `meanwhile` has ended. */
async function partition<T>(nodes: Nodes, meanwhile: () => Promise<T>): Promise<T> {
  nodes.network.cut("old", "new", true);
  // A commit that is still under way would tell it of the loss.
  await nodes.clock.advance(500);
  nodes.link("old").isCut = true;
  await nodes.clock.advance(2 * LEASE_MS);
  return await nodes.run(meanwhile()).finally(() => nodes.link("old").isCut = false);
}

// A node with a slow clock believes in its lease long after the store has ended it.
for (const [offsetMs, speed] of [[DAY, 1], [-DAY, 1], [0, 0.02], [0, 3]] as const) {
  Deno.test(`A former owner neither writes nor answers (clock: ${offsetMs} ms ahead, speed ${speed}).`, async () => {
    for (const message of [add(3), add(0)]) {
      await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
      const host = (entities: Entities) => entities.host(Plain, () => new PlainAccount());
      const old = (await nodes.start("old", host, skewed(nodes.clock, offsetMs, speed))).at(Plain, "ada");
      await nodes.run(old.send(add(1)));
      const next = (await nodes.start("new", host)).at(Plain, "ada");
      assertEquals(await partition(nodes, () => next.send(add(2))), 3);
      await nodes.run(assertRejects(() => old.send(message, { timeout: 200 * speed }), MessageError));
      assertEquals(await nodes.run(next.send({ type: "list" })), [1, 2]);
    }
  });
}

Deno.test("In a partition, a step may run on both sides, but only one of them changes the workflow.", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const [Orders, ran, late] = [workflow<void, string>("order"), [] as string[], Promise.withResolvers<string>()];
  const host = (entities: Entities, id: string) =>
    entities.host(Orders, async (_, { step }) => {
      const by = await step("charge", () => (ran.push(`charge on ${id}`), id === "old" ? late.promise : id));
      await step("ship", () => ran.push(`ship on ${id}`));
      return by;
    });
  const old = await nodes.start("old", host, skewed(nodes.clock, 0, 0.02));
  await nodes.run(old.at(Orders, "17").start());
  const order = (await nodes.start("new", host)).at(Orders, "17");
  await partition(nodes, () => order.result());
  late.resolve("old");
  await nodes.clock.advance(1_000);
  assertEquals([await nodes.run(order.result()), ran], ["new", ["charge on old", "charge on new", "ship on new"]]);
});

for (const end of ["closes", "is killed"]) {
  Deno.test(`A message behind a long handler is lost only if its node is killed (it ${end}).`, async () => {
    await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
    class Worker extends DurableMethodActor<{ done: number[] }> {
      async work({ ms }: { ms: number }): Promise<number[]> {
        await delay(nodes.clock, ms);
        return this.state.done = [...this.state.done, ms];
      }
    }
    const Workers = entity<Worker>("worker");
    const host = (entities: Entities) => entities.host(Workers, () => new Worker({ done: [] }));
    const old = await nodes.start("old", host);
    await nodes.run(ask(old.at(Workers, "ada")).work({ ms: 1 }));
    const ada = (await nodes.start("new", host)).at(Workers, "ada");
    for (const ms of [2_000, 2]) assertEquals(await nodes.run(ada.doSend({ type: "work", ms })), "sent");
    if (end === "closes") {
      const closed = old.close();
      await nodes.run(assertRejects(() => ada.send({ type: "work", ms: 9 }, { timeout: 500 }), AskTimeoutError));
      await nodes.run(closed);
    } else {
      nodes.network.kill("old");
      nodes.stop("old");
    }
    await nodes.clock.advance(3_000);
    assertEquals(await nodes.run(ask(ada).work({ ms: 3 })), end === "closes" ? [1, 2_000, 2, 3] : [1, 3]);
  });
}
