// Common mistakes in a durable actor lead to their fix.

import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ask } from "../../../../src/durable/mod.ts";
import { hostTea, logOf, script, Stock, Stocks } from "../stock.ts";

const causeOf = async (sent: Promise<unknown>) => `${(await assertRejects(() => sent, Error)).cause}`;

Deno.test("an assignment to the state, and a call after await using, name their remedies", async () => {
  let tea!: ReturnType<typeof hostTea>;
  await logOf(async (entities) => assertMatch(await causeOf((tea = hostTea(entities)).replace()), /Object\.assign/));
  await assertRejects(() => tea.left(), Error, "await using");
});

Deno.test("a factory that expects the key is warned of, and an async started() names its remedy", async () => {
  class Eager extends Stock {
    async started(): Promise<void> {}
  }
  const log = await logOf(async (entities) => {
    entities.host(Stocks, (_key?: string) => new Eager({ left: 1 }) as Stock);
    assertMatch(await causeOf(ask(entities.at(Stocks, "tea")).left()), /in the handlers that need it/);
  });
  assertMatch(log, /^warn factory-parameter: .*ctx\.key/);
});

Deno.test("a change outside a turn is reported at the unload, unless a later turn has stored it", async () => {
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
