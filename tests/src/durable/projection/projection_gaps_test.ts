// What a first projection cannot know.

import { assertEquals, assertMatch } from "@std/assert";
import { ask, DurableMethodActor, type Entities, entity } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { hostTea, logOf } from "../stock.ts";

Deno.test("a new projection warns only about actors whose earlier state was stored without events", async () => {
  class Count {
    left = 10;
    id = crypto.randomUUID();
    tags = new Set<string>();
    taken(): void {
      this.left--;
    }
  }
  class Shelf extends DurableMethodActor<Count> {
    take(): void {
      this.persist({ type: "taken" });
    }
    id(): string {
      return this.state.id;
    }
  }
  const Shelves = entity<Shelf>("stock");
  const project = async (entities: Entities) => {
    entities.host(Shelves, () => new Shelf(new Count()));
    await ask(entities.at(Shelves, "pot")).id();
    await ask(entities.at(Shelves, "tea")).take();
    await entities.project("table", Shelves, Count, () => {}).caughtUp();
  };
  assertEquals(await logOf(project), "");
  const store = new AuditedStore();
  await logOf((entities) => hostTea(entities).take(), store);
  assertMatch(await logOf(project, store), /^warn projection-incomplete: .*\/stock\/tea/);
  assertEquals(await logOf(project, store), "");
});
