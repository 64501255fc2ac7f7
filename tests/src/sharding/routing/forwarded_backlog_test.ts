// The backlog of a durable actor that its old owner forwards to the next one. In virtual time.

import { assertEquals, assertLess } from "@std/assert";
import { ask, tell } from "../../../../mod.ts";
import { type DurableContextOf, DurableMethodActor, type Entities, entity } from "../../../../src/durable/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { test } from "../../../support/pure.ts";
import { replicaStarter } from "../../../support/simulated_replicas.ts";

/** A durable importer tells itself of each of 600 rows, while its replica closes. */
async function importThroughMove(how: "tell" | "ctx.tell"): Promise<{ indexed: number; closeMs: number }> {
  class Importer extends DurableMethodActor<{ indexed: number }> {
    readonly #entities: Entities;
    constructor(entities: Entities) {
      super({ indexed: 0 });
      this.#entities = entities;
    }
    async load(_: object, ctx: DurableContextOf<Importer>): Promise<void> {
      await new Promise<void>((resolve) => this.#entities.system.clock.schedule(5, resolve));
      if (how === "tell") await tell(this.#entities.at(Importers, ctx.key)).index();
      else ctx.tell(Importers, ctx.key, { type: "index" });
    }
    index(): void {
      this.state.indexed++;
    }
    count(): number {
      return this.state.indexed;
    }
  }
  const Importers = entity<Importer>("importer");
  const sim = new Simulation();
  const start = replicaStarter(sim, 1);
  const a = await start("a");
  a.host(Importers, () => new Importer(a));
  await sim.run(ask(a.at(Importers, "shop")).count());
  const b = await start("b");
  b.host(Importers, () => new Importer(b));
  for (let row = 0; row < 600; row++) tell(b.at(Importers, "shop")).load();
  await sim.advance(400);
  const closedAt = sim.now;
  await sim.run(a.close());
  const closeMs = sim.now - closedAt;
  await sim.advance(60_000);
  return { indexed: await sim.run(ask(b.at(Importers, "shop")).count()), closeMs };
}

for (const how of ["tell", "ctx.tell"] as const) {
  test(`a durable async handler that tells its own key with ${how} neither stalls a move nor loses a tell`, async () => {
    const { indexed, closeMs } = await importThroughMove(how);
    assertEquals(indexed, 600);
    assertLess(closeMs, 5_000);
  });
}
