// A row that is overwritten under the same `ctx.now` is reported. Only a real clock counts, so these tests use one.

import { assertEquals, assertMatch } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { ask, Collection, type DurableContextOf, DurableMethodActor } from "../../../../src/durable/mod.ts";
import { Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { logOf } from "../stock.ts";

type Context = DurableContextOf<Audit>;

/** Each handler replies with its time. */
class Audit extends DurableMethodActor<{ count: number }> {
  readonly rows = new Collection<number | string | (number | string)[], number>(this, "rows");

  byTime(_: object, ctx: Context): number {
    return this.#put(ctx.now, ctx);
  }
  byText(_: object, ctx: Context): number {
    return this.#put(["ada", `login-${ctx.now}`], ctx);
  }
  async afterRange(_: object, ctx: Context): Promise<number> {
    await this.rows.read({ reverse: true, limit: 1 });
    return this.#put(ctx.now, ctx);
  }
  withCounter(_: object, ctx: Context): number {
    this.rows.set([ctx.now, this.state.count + 1], 0);
    return this.#put([ctx.now, this.state.count + 1], ctx);
  }
  afterGet(_: object, ctx: Context): number {
    this.rows.get(ctx.now);
    return this.#put(ctx.now, ctx);
  }
  underOtherKey(_: object, ctx: Context): number {
    return this.#put("latest", ctx);
  }
  orDelete(_: object, ctx: Context): number {
    if (this.state.count % 2 === 0) return this.#put(ctx.now, ctx);
    this.rows.delete(ctx.now);
    return this.#put("latest", ctx);
  }
  #put(key: number | string | (number | string)[], ctx: Context): number {
    this.rows.set(key, ++this.state.count);
    return ctx.now;
  }
}
const Audits = entity<Audit>("audit");
type Handler = Exclude<keyof Audit, keyof DurableMethodActor<{ count: number }> | "rows">;

/** Calls a handler of two actors until each has had many turns with the time of the turn before. */
async function logOfTies(handler: Handler): Promise<string[]> {
  using log = recordLog();
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
  entities.host(Audits, () => new Audit({ count: 0 }));
  for (const key of ["shop", "bank"]) {
    for (let ties = 0; ties < 10;) {
      const times = await Promise.all(Array.from({ length: 20 }, () => ask(entities.at(Audits, key))[handler]()));
      ties += times.length - new Set(times).size;
    }
  }
  return log.records.map(({ code, message }) => `${code}: ${message}`);
}

for (const handler of ["byTime", "byText", "afterRange"] as const) {
  Deno.test(`a row keyed by ctx.now that ${handler} overwrites is reported once per kind`, async () => {
    const log = await logOfTies(handler);
    assertEquals(log.length, 1);
    assertMatch(log[0]!, /^row-replaced: .*\/audit\/shop.* of "rows".*ctx\.now.*counter/);
  });
}

for (const handler of ["withCounter", "afterGet", "underOtherKey", "orDelete"] as const) {
  Deno.test(`${handler} loses no row when turns share a ctx.now, and is not reported`, async () => {
    assertEquals(await logOfTies(handler), []);
  });
}

Deno.test("rows that are overwritten while a test's clock stands still are not reported", async () => {
  const log = await logOf(async (entities) => {
    entities.host(Audits, () => new Audit({ count: 0 }));
    for (let n = 0; n < 3; n++) await ask(entities.at(Audits, "shop")).byTime();
  });
  assertEquals(log, "");
});
