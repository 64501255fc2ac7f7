// The rate and the order in which a queue admits workflows, and the runs that it skips.

import { assertEquals, assertMatch } from "@std/assert";
import { ActorSystem, type UnobservedFailure } from "../../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, type Code, Jobs, live, newWorld } from "../jobs.ts";

const MINUTE = 60_000;
const HOUR = 3_600_000;
const Kids = workflow<unknown, unknown>("kid" as never);
const fail = (): never => {
  throw new Error("503");
};

test("scheduled runs that fail, or that their queue skips, are reported", async () => {
  const failures: UnobservedFailure[] = [];
  await live((_, { sleep }) => sleep(MINUTE), async (_, clock, entities) => {
    await clock.advance(HOUR + 1);
    const hourly = entities.schedule(Jobs, "hourly");
    await hourly.set({ cron: "@hourly", busy: "allow" });
    await hourly.backfill(0, HOUR);
    await clock.advance(MINUTE);
    assertEquals((await hourly.status())!.skipped, 1);
  }, { failures, options: { timeout: 30, queue: { limit: 1, busy: "skip" } } });
  assertMatch(
    `${failures.map(({ error }) => error)}`,
    /has skipped its run .*run was undone: .*timed out after 30 ms$/,
  );
});

test("a queue's rate limit applies to workflows that were held, paused or not hosted", async () => {
  for (const cause of ["held", "paused", "unhosted"]) {
    const world = { ...newWorld(), options: { queue: { rate: { count: 1, per: MINUTE } } } };
    const [keys, begun] = [["a", "b", "c", "d"], [] as number[]];
    const code: Code = (_, { step }) => step("s", () => void begun.push(world.clock.now()));
    await live(cause === "held" ? fail : code, async (_, clock, entities) => {
      for (const key of keys) await at(entities, key).start(1);
      if (cause === "paused") { for (const key of keys.slice(1)) await at(entities, key).pause(); }
      await clock.advance(cause === "unhosted" ? 1 : HOUR);
    }, world);
    if (cause === "unhosted") await withoutJobs(world);
    await live(code, async (_, clock, entities) => {
      for (const key of keys) await at(entities, key).resume();
      await clock.advance(HOUR);
    }, world);
    assertEquals([begun.length, begun.filter((time, n) => time - begun[n - 1]! < MINUTE)], [4, []], cause);
  }
});

async function withoutJobs({ store, clock }: ReturnType<typeof newWorld>): Promise<void> {
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Kids, () => Promise.resolve());
  await clock.advance(HOUR);
}

test("workflows started by an actor or called by a workflow enter a mutex queue in order", async () => {
  const numbers = Array.from({ length: 8 }, (_, n) => n);
  const Starters = entity<{ type: "go" }>("starter");
  class Starter extends DurableActor<{ type: "go" }, null[]> {
    go(_: unknown, ctx: DurableContext<{ type: "go" }>): void {
      for (const n of numbers) ctx.start(Kids, `started ${n}`, n as never);
    }
  }
  let log: unknown[] = [];
  const host = (entities: Entities) => {
    entities.host(Starters, () => new Starter({} as never));
    entities.host(Kids, (n, { step }) => step("s", () => void log.push(n)), { queue: { groupLimit: 1 } });
  };
  const calls: Code = (_, { call }) => Promise.all(numbers.map((n) => call(Kids, `called ${n}`, n)));
  const check = async (entities: Entities, run: (work: Promise<unknown>) => Promise<unknown>) => {
    log = [];
    // Those that are loaded would overtake the others.
    await run(Promise.all(["started 5", "called 5"].map((key) => entities.at(Kids, key).status())));
    await run(entities.at(Starters, "s").send({ type: "go" }));
    await run(Promise.all(numbers.map((n) => entities.at(Kids, `started ${n}`).result())));
    await run(at(entities).start(1).then(() => at(entities).result()));
    assertEquals(log, [...numbers, ...numbers]);
  };
  await live(calls, (_, __, entities) => (host(entities), check(entities, (work) => work)), {
    store: new MemoryStore({ forgets: false }),
  });
  await using nodes = new Nodes(new MemoryStore({ forgets: false }));
  const start = (id: string) => nodes.start(id, (entities) => (host(entities), entities.host(Jobs, calls)));
  await start("a");
  await check(await start("b"), (work) => nodes.run(work));
});
