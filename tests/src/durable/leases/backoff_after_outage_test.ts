// Which backoffs end when a shared store is back. In virtual time.

import { assert, assertEquals } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  StoreError,
} from "../../../../src/durable/mod.ts";
import { interceptedStore, type Interceptor } from "../../../../src/testing/intercepted_store.ts";

/** Backoffs of 1, 2, 4, 8 and 16 s pass during this outage, and the next lasts for over 20 s beyond it. */
const OUTAGE_MS = 38_000;

class Drafts {
  count = 0;
  drafted(): void {
    this.count++;
  }
}

/** Starts a replica with a mailer. Its store refuses all calls during an outage, before they reach `interceptor`. */
async function startMailer(interceptor: Interceptor = {}) {
  const sim = new Simulation({ seed: 1 });
  const world = { isStoreDown: false, areLoadsDown: false, isMailDown: false, attempts: [] as number[] };
  const attempt = (): void => {
    world.attempts.push(sim.now);
    if (world.isMailDown) throw new Error("The mail server is down");
  };
  class Mailer extends DurableMethodActor<Drafts> {
    plan({ ms }: { ms: number }, ctx: DurableContextOf<Mailer>): void {
      ctx.runLater(ms, { type: "send" }, { name: `${ms}` });
    }
    pass(_: unknown, ctx: DurableContextOf<Mailer>): void {
      ctx.tell(Mailers, "other", { type: "send" });
    }
    draft(): void {
      this.persist({ type: "drafted" });
    }
    send(): void {
      attempt();
    }
  }
  const Mailers = entity<Mailer>("mailer");
  const error = new StoreError("unreachable", "The connection is lost");
  const entities = await sim.start("a", async (process) => {
    const database = process.reach(new MemoryStore({ shards: 1, forgets: false }));
    const store = interceptedStore(interceptedStore(database, interceptor), {
      call: (call, method) =>
        world.isStoreDown || (world.areLoadsDown && method === "load") ? Promise.reject(error) : call(),
    });
    const node = new ClusterNode("a", process.addr, process);
    await node.join([]);
    return Entities.open(new ActorSystem({ clock: process.clock, onUnobservedFailure() {} }), { store, node });
  });
  entities.host(Mailers, () => new Mailer(new Drafts()));
  return {
    sim,
    world,
    mailer: entities.at(Mailers, "ada"),
    project: () => entities.project("drafts", Mailers, Drafts, attempt),
    /** Returns the number of attempts in the three seconds after an outage. */
    async attemptsAfterOutage(): Promise<number> {
      world.isStoreDown = true;
      await sim.advance(OUTAGE_MS);
      Object.assign(world, { isStoreDown: false, areLoadsDown: false, isMailDown: false, attempts: [] });
      await sim.advance(3_000);
      return world.attempts.length;
    },
  };
}

Deno.test("timers that fall due during an outage, or just after it, run as soon as the store is back", async () => {
  const { sim, mailer, attemptsAfterOutage } = await startMailer();
  for (const ms of [2_000, OUTAGE_MS + 2_500]) await sim.run(mailer.send({ type: "plan", ms }));
  assertEquals(await attemptsAfterOutage(), 2);
});

Deno.test("a tell whose receiver could not be loaded is delivered as soon as the store is back", async () => {
  const { sim, world, mailer, attemptsAfterOutage } = await startMailer();
  await sim.run(mailer.send({ type: "draft" }));
  world.areLoadsDown = true;
  await sim.run(mailer.send({ type: "pass" }));
  assertEquals(await attemptsAfterOutage(), 1);
});

Deno.test("a projection that fails during an outage continues as soon as the store is back", async () => {
  const { sim, world, mailer, project, attemptsAfterOutage } = await startMailer();
  world.isMailDown = true;
  project();
  await sim.run(mailer.send({ type: "draft" }));
  await sim.until(() => world.attempts.length > 0);
  assertEquals(await attemptsAfterOutage(), 1);
});

Deno.test("a timer whose handler has failed keeps its backoff when the store is back", async () => {
  const { sim, world, mailer, attemptsAfterOutage } = await startMailer();
  world.isMailDown = true;
  await sim.run(mailer.send({ type: "plan", ms: 100 }));
  await sim.until(() => world.attempts.length > 0);
  assertEquals(await attemptsAfterOutage(), 0);
});

Deno.test("a projection that fails after an outage keeps its backoff", async () => {
  const { sim, world, mailer, project, attemptsAfterOutage } = await startMailer();
  project();
  await attemptsAfterOutage();
  world.isMailDown = true;
  await sim.run(mailer.send({ type: "draft" }));
  await sim.until(() => world.attempts.length === 5);
  assert(world.attempts[4]! - world.attempts[0]! >= 15_000, `${world.attempts}`);
});

Deno.test("a projection continues promptly if its own service returns shortly after the store", async () => {
  const { sim, world, mailer, project } = await startMailer();
  world.isMailDown = true;
  project();
  await sim.run(mailer.send({ type: "draft" }));
  await sim.until(() => world.attempts.length > 0);
  world.isStoreDown = true;
  await sim.advance(OUTAGE_MS);
  world.isStoreDown = false;
  await sim.advance(2_000);
  Object.assign(world, { isMailDown: false, attempts: [] });
  await sim.advance(4_000);
  assertEquals(world.attempts.length, 1);
});

Deno.test("a tell that could not be read is delivered as soon as the store is back", async () => {
  let isReadable = false;
  const { sim, mailer, attemptsAfterOutage } = await startMailer({
    call: (call, method) => method === "tells" && !isReadable ? Promise.reject(new Error("No connection")) : call(),
  });
  await sim.run(mailer.send({ type: "pass" }));
  isReadable = true;
  assertEquals(await attemptsAfterOutage(), 1);
});

Deno.test("a read of tells that keeps failing is retried once when the store is back, and then backs off", async () => {
  let reads = 0;
  const { sim, mailer, attemptsAfterOutage } = await startMailer({
    call(call, method) {
      if (method !== "tells") return call();
      reads++;
      return Promise.reject(new Error("The table is locked"));
    },
  });
  await sim.run(mailer.send({ type: "pass" }));
  reads = 0;
  await attemptsAfterOutage();
  // The backoff that was cut short would end in this time. The next one lasts for a minute.
  await sim.advance(40_000);
  assertEquals(reads, 1);
});

Deno.test("a backoff ends when the lease is renewed, and not at a late reply to an old heartbeat", async () => {
  let delay: Promise<void> | undefined = undefined;
  const { sim, world, mailer, project } = await startMailer({
    call: (call, method) => method === "renewLease" ? call().finally(() => delay) : call(),
  });
  world.isMailDown = true;
  project();
  await sim.run(mailer.send({ type: "draft" }));
  await sim.until(() => world.attempts.length > 0);
  const lateReply = Promise.withResolvers<void>();
  const nextReply = Promise.withResolvers<void>();
  delay = lateReply.promise;
  await sim.advance(OUTAGE_MS);

  Object.assign(world, { isMailDown: false, attempts: [] });
  delay = nextReply.promise;
  lateReply.resolve();
  await sim.advance(2_000);
  assertEquals(world.attempts.length, 0);
  nextReply.resolve();
  await sim.advance(2_000);
  assertEquals(world.attempts.length, 1);
});
