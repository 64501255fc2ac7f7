// What in-memory actors save while a hot reload replaces their entities.

import { assertEquals } from "@std/assert";
import { ask, MethodActor } from "../../../../mod.ts";
import { DurableMethodActor, Entities, entity } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";

needs("read", "write");

class Total extends DurableMethodActor<{ views: number }> {
  add({ views }: { views: number }): number {
    return this.state.views += views;
  }
}
const Totals = entity<Total>("total");

class Counter extends MethodActor {
  readonly #entities: Entities;
  constructor(entities: Entities) {
    super();
    this.#entities = entities;
  }
  view(): void {}
  override async stopped(): Promise<void> {
    for (const page of ["first", "second"]) await ask(this.#entities.at(Totals, page)).add({ views: 1 });
  }
}
const Counters = entity<Counter>("counter");

async function load(path: string): Promise<Entities> {
  const entities = await Entities.open(path);
  entities.host(Totals, () => new Total({ views: 0 }));
  entities.hostInMemory(Counters, () => new Counter(entities));
  return entities;
}

Deno.test("a hot reload stores what an in-memory actor saves in stopped", () =>
  inFolder(async (folder) => {
    const before = await load(`${folder}/store.db`);
    await ask(before.at(Counters, "home")).view();
    await using after = await load(`${folder}/store.db`);
    await before.close();
    const viewsOf = (page: string) => ask(after.at(Totals, page)).add({ views: 0 });
    assertEquals({ first: await viewsOf("first"), second: await viewsOf("second") }, { first: 1, second: 1 });
  }));
