// What users rely on is true of durable actors in PostgreSQL, too.

import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { MessageError, systemClock } from "@cinema/cinema";
import { NotStoredError, PostgresStore, type StoreError } from "@cinema/cinema/durable";
import { ManualClock, SeededRandom } from "../../src/testing/spi.ts";
import { add, Kept, live, Plain } from "../src/durable/accounts.ts";
import { FaultyStore } from "../src/durable/faulty_store.ts";
import { GUARANTEES } from "../src/durable/guarantees.ts";
import { inStore, isLong } from "./clients.ts";

for (const [sentence, check] of GUARANTEES) {
  // Some move the virtual time by days, and here each second of it is a question to a real server. And whoever loses a
  // shared store ends: see below.
  if (check.length > 2 || /has lost the store/.test(sentence)) continue;
  for (const kind of isLong ? [Plain, Kept] : [Kept]) {
    Deno.test(`${sentence} (${kind.name})`, () =>
      inStore(({ store }) => check(kind, new FaultyStore(store), new ManualClock())));
  }
}

Deno.test("A key too long for a PostgreSQL index is rejected with the reason, without failing other messages", () =>
  inStore(({ store }) =>
    live(store, async (entities) => {
      // What repeats itself would be compressed.
      const random = new SeededRandom(1);
      const text = (length: number) =>
        Array.from({ length }, () => String.fromCodePoint(0x4e00 + Math.floor(20_000 * random.next()))).join("");
      const all = [text(850), text(1_000), "ada"].map((key) => entities.at(Kept, key).send(add(1)));
      const [fits, refused, short] = await Promise.allSettled(all);
      assertEquals([fits, short], [{ status: "fulfilled", value: 1 }, { status: "fulfilled", value: 1 }]);
      const { reason } = refused as PromiseRejectedResult;
      assert(reason instanceof NotStoredError);
      assertStringIncludes(`${reason.cause}`, "exceeds 2,600 bytes");
    }, systemClock)
  ));

Deno.test("A process without a cluster ends when another one uses its store", () =>
  inStore(async ({ client, schema, store }) => {
    await using other = await PostgresStore.open(client, { schema });
    const clock = systemClock;
    await live(store, (first) =>
      live(other, async (second) => {
        assertEquals(await first.at(Kept, "ada").send(add(1)), 1);
        assertEquals(await second.at(Kept, "ada").send(add(1)), 2);
        await assertRejects(() => first.at(Kept, "ada").send({ type: "list" }), MessageError);
        await assertRejects(() => first.at(Kept, "ada").send(add(1)), MessageError);
        assertEquals(await second.at(Kept, "ada").send(add(1)), 3);
      }, clock), clock);
  }));

Deno.test("Changes fail with a clear error after a table is altered by hand, and succeed once that is reverted", () =>
  inStore(({ store, run, schema }) =>
    live(store, async (entities) => {
      const ada = entities.at(Kept, "ada");
      assertEquals(await ada.send(add(1)), 1);
      await run(`alter table "${schema}".event rename column at to happened_at`);
      const { cause } = await assertRejects(() => ada.send(add(1)), NotStoredError);
      assertEquals((cause as StoreError).reason, "damaged");
      await run(`alter table "${schema}".event rename column happened_at to at`);
      assertEquals(await ada.send(add(1)), 2);
    }, systemClock)
  ));
