// What users rely on is true of durable actors in PostgreSQL, too.

import type { Batch } from "../../src/durable/store/batch.ts";
import type { Store } from "../../src/durable/store/store.ts";
import type { SharedStore } from "../../src/durable/store/shared_store.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { MessageError, systemClock } from "@cinema/cinema";
import { NotStoredError, PostgresStore, type StoreError } from "@cinema/cinema/durable";
import { ManualClock, SeededRandom } from "../../src/testing/mod.ts";
import { add, Kept, live, Plain } from "../src/durable/accounts.ts";
import type { Fault } from "../src/durable/faulty_store.ts";
import { GUARANTEES } from "../src/durable/guarantees.ts";
import { inStore, isLong } from "./clients.ts";

/** A store whose commits are refused when the test says so. */
class RefusingStore implements Store {
  fault: (batch: Batch) => Fault | undefined = () => undefined;
  readonly "~engine": SharedStore;

  constructor(store: SharedStore) {
    const shard = store.shard.bind(store);
    this["~engine"] = Object.assign(store, {
      shard: (kind: string, index: number) => {
        const one = shard(kind, index);
        const commit = one.commit.bind(one);
        return Object.assign(one, {
          commit: (...args: Parameters<typeof commit>) =>
            args[1].turns > 0 && this.fault(args[1]) === "full"
              ? Promise.resolve({ kind: "failed", error: new Error("The disk is full") })
              : commit(...args),
        });
      },
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}

for (const [sentence, check] of GUARANTEES) {
  // Some move the virtual time by days, and here each second of it is a question to a real server. And whoever loses a
  // shared store ends: see below.
  if (check.length > 2 || /whoever has lost the store/i.test(sentence)) continue;
  for (const kind of isLong ? [Plain, Kept] : [Kept]) {
    Deno.test(`${sentence} (${kind.name})`, () =>
      inStore(({ engine }) => check(kind, new RefusingStore(engine), new ManualClock())));
  }
}

Deno.test("A key that is too long for an index of PostgreSQL is refused with a reason, and nothing else with it", () =>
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
      assertStringIncludes(`${reason.cause}`, "has more than 2,600 bytes");
    }, systemClock as ManualClock)
  ));

Deno.test("A process without a cluster ends when another one uses its store", () =>
  inStore(async ({ client, schema, store }) => {
    await using other = await PostgresStore.open(client, { schema });
    const clock = systemClock as ManualClock;
    await live(store, (first) =>
      live(other, async (second) => {
        assertEquals(await first.at(Kept, "ada").send(add(1)), 1);
        assertEquals(await second.at(Kept, "ada").send(add(1)), 2);
        await assertRejects(() => first.at(Kept, "ada").send({ type: "list" }), MessageError);
        await assertRejects(() => first.at(Kept, "ada").send(add(1)), MessageError);
        assertEquals(await second.at(Kept, "ada").send(add(1)), 3);
      }, clock), clock);
  }));

Deno.test("A table that was changed by hand refuses changes with a reason, and works again when it is as it was", () =>
  inStore(({ store, run, schema }) =>
    live(store, async (entities) => {
      const ada = entities.at(Kept, "ada");
      assertEquals(await ada.send(add(1)), 1);
      await run(`alter table "${schema}".event rename column at to happened_at`);
      const { cause } = await assertRejects(() => ada.send(add(1)), NotStoredError);
      assertEquals((cause as StoreError).reason, "damaged");
      await run(`alter table "${schema}".event rename column happened_at to at`);
      assertEquals(await ada.send(add(1)), 2);
    }, systemClock as ManualClock)
  ));
