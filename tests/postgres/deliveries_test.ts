// Timers, tells and projections of a process that is alone on PostgreSQL, where they are spread over shards.

import { assertEquals } from "@std/assert";
import { ActorSystem, systemClock } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { shardOf } from "../../src/keyed/shard_of.ts";
import type { Turn } from "../../src/store/turn.ts";
import { add, Balance, Kept, live } from "../src/durable/accounts.ts";
import { batch, sharedStoreOf, turn } from "../src/durable/engines.ts";
import { note, Scripted, Scripts } from "../src/durable/scripted.ts";
import { inStore } from "./clients.ts";

Deno.test("An overdue timer comes after an earlier tell of another shard, and both are migrated", () =>
  inStore(async ({ store }) => {
    const shared = sharedStoreOf(store);
    const write = async (key: string, fields: Partial<Turn>) => {
      const shard = shared.shard("script", shardOf(key, shared.shards));
      const { claim } = await shard.take("earlier");
      assertEquals(await shard.commit(claim!, batch(claim!, turn(`script/${key}`, fields))), { kind: "stored" });
      await shard.release(claim!);
    };
    const timer = { name: "note/deadline", dueAt: 2_000, text: JSON.stringify(note("expired")) };
    await write("order", { timers: new Map([[timer.name, timer]]) });
    await write("wallet", { tells: [{ target: "script/order", text: JSON.stringify(note("paid")), at: 1_000 }] });
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store });
    entities.host(Scripts, () => new Scripted(), {
      migrations: [{ messages: { note: ({ text }) => note(text.toUpperCase()) } }],
    });
    assertEquals(await entities.at(Scripts, "order").send({ type: "notes" }), ["PAID", "EXPIRED"]);
  }));

Deno.test("A projection blocks compaction until it is retired, and a later projection reports the missing events once", () =>
  inStore(({ store }) =>
    live(store, async (entities) => {
      const events = Array.fromAsync(entities.events);
      const ada = entities.at(Kept, "ada");
      await ada.send(add(1));
      const old = entities.project("old", Kept, Balance, () => {});
      await old.caughtUp();
      await old[Symbol.asyncDispose]();
      await Promise.all(Array.from({ length: 120 }, () => ada.send(add(1))));
      assertEquals((await store.compact({ onlyDeleted: false })).heldBackBy, ["old"]);
      assertEquals([await entities.retireProjection("old"), await entities.projections()], [true, []]);
      assertEquals((await store.compact({ onlyDeleted: false })).heldBackBy, []);
      await entities.project("late", Kept, Balance, () => {}).caughtUp();
      await entities.close();
      assertEquals((await events).filter(({ kind }) => kind.startsWith("projection")), [
        { kind: "projection-incomplete", name: "late", entity: "kept", actors: 1 },
      ]);
    }, systemClock)
  ));
