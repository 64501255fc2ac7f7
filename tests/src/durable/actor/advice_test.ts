// Common mistakes in a durable actor lead to their fix.

import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { ask, Collection, DurableMethodActor, entity } from "../../../../src/durable/mod.ts";
import { hostTea, logOf, script, Stock, Stocks } from "../stock.ts";

const causeOf = async (sent: Promise<unknown>) => `${(await assertRejects(() => sent, Error)).cause}`;

Deno.test("the errors for assigning to this.state and for calling disposed entities explain the fix", async () => {
  let tea!: ReturnType<typeof hostTea>;
  await logOf(async (entities) => assertMatch(await causeOf((tea = hostTea(entities)).replace()), /Object\.assign/));
  await assertRejects(() => tea.left(), Error, "await using");
});

Deno.test("a factory with a key parameter is refused, and the error for an async started() explains the fix", async () => {
  class Eager extends Stock {
    async started(): Promise<void> {}
  }
  await logOf(async (entities) => {
    assertThrows(() => entities.host(Stocks, (_key?: string) => new Stock({ left: 1 })), TypeError, "ctx.key");
    entities.host(Stocks, () => new Eager({ left: 1 }) as Stock);
    assertMatch(await causeOf(ask(entities.at(Stocks, "tea")).left()), /in the handlers that need it/);
  });
});

Deno.test("a state change outside a handler is reported on unload, unless a later turn has stored it", async () => {
  const saveLater = (then?: "left" | "replace") =>
    logOf(async (entities, clock) => {
      const tea = hostTea(entities);
      script.inHandler = (state) => void clock.schedule(50, () => state.left--);
      await tea.run();
      await clock.advance(100);
      if (then !== undefined) await Promise.allSettled([tea[then]()]);
    });
  assertMatch(await saveLater(), /^warn lost-change: .*\/stock\/tea.*ctx\.runLater/);
  assertEquals(await saveLater("left"), "");
  // What a failed turn leaves behind is no such change.
  assertEquals((await saveLater("replace")).includes("lost-change"), false);
});

Deno.test("state changes outside a handler are reported only once for a kind", async () => {
  const log = await logOf(async (entities, clock) => {
    hostTea(entities);
    script.inHandler = (state) => void clock.schedule(50, () => state.left--);
    for (const key of ["tea", "coffee"]) await ask(entities.at(Stocks, key)).run();
    await clock.advance(100);
  });
  assertEquals(log.match(/lost-change/g), ["lost-change"]);
});

class Show extends DurableMethodActor<object> {
  readonly guests = new Collection<string, boolean>(this, "guests");
  refuse({ writes }: { writes: boolean }): void {
    if (writes) this.guests.set("ada", true);
    throw new Rejection("No");
  }
}
const Shows = entity<Show>("show");

Deno.test("a Rejection warns once if rolling back its rows resets the actor's instance fields", async () => {
  const refuse = (writes: boolean) =>
    logOf(async (entities) => {
      entities.host(Shows, () => new Show({}));
      for (const key of "ab") await assertRejects(() => ask(entities.at(Shows, key)).refuse({ writes }), Rejection);
    });
  assertMatch(await refuse(true), /^warn fields-reset: .*reject before you write$/);
  assertEquals(await refuse(false), "");
});
