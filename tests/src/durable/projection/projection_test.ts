import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, SqliteStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { inFolder } from "../../../support/folder.ts";
import { until } from "../../../support/patience.ts";
import { needs } from "../../../support/permissions.ts";
import { test } from "../../../support/pure.ts";
import { add, Balance, Kept, KeptAccount, live, Plain } from "../accounts.ts";
import { engineOf } from "../engines.ts";
import { runInFile } from "../sqlite_file.ts";

needs("read", "write");

test("a projection gets each event in order, and resumes from its cursor after a restart", async () => {
  const store = new AuditedStore();
  const told: unknown[] = [];
  for (const n of [1, 2]) {
    await live(store, async (entities) => {
      await using totals = entities.project("totals", Kept, Balance, (events) => {
        for (const { key, event } of events) told.push([key, event.type === "added" ? event.n : event.type]);
      });
      await entities.at(Kept, "ada").send(add(n));
      await entities.at(Kept, "bob").send(add(10 * n));
      await entities.at(Plain, "eve").send(add(1)); // of another kind, and without events
      await totals.caughtUp();
    });
    // Nobody listens: it is told of this the next time.
    await live(store, async (entities) => void await entities.at(Kept, "ada").send(add(100 * n)));
  }
  assertEquals(told, [["ada", 1], ["bob", 10], ["ada", 100], ["ada", 2], ["bob", 20]]);
});

test("a projection gets an actor's deletion and the events of the recreated actor", async () => {
  await live(new AuditedStore(), async (entities) => {
    const types: string[] = [];
    const told = entities.project("types", Kept, Balance, (events) => {
      for (const { event } of events) types.push(event.type);
    });
    await entities.at(Kept, "ada").send(add(1));
    await entities.at(Kept, "ada").send({ type: "close", to: "bob" });
    await entities.at(Kept, "ada").send(add(2));
    await told.caughtUp();
    assertEquals(types.slice(0, 2), ["added", "~deleted"]);
    // The third is that of the stored tell to "bob", which may be committed after the last reply.
    await until(() => types.filter((type) => type === "added").length === 3);
  });
});

test("an event that fails a projection is reported, blocks later events, and is skipped only on request", async () => {
  const clock = new ManualClock();
  await live(new AuditedStore(), async (entities) => {
    const told: number[] = [];
    const failures: unknown[] = [];
    const reader = entities.events.getReader();
    const totals = entities.project("totals", Kept, Balance, (events) => {
      for (const { event } of events) {
        if (event.type === "added" && event.n === 7) throw new Error("I cannot count to seven");
        if (event.type === "added") told.push(event.n);
      }
    });
    for (const n of [6, 7, 8]) await entities.at(Kept, "ada").send(add(n));
    await clock.advance(5_000);
    const { failing } = totals.status;
    assertEquals([told, `${failing?.error}`], [[6], "Error: I cannot count to seven"]);
    assertEquals([totals.skip(failing!.id - 1), totals.skip(failing!.id)], [false, true]);
    await totals.caughtUp();
    assertEquals([told, totals.status.failing], [[6, 8], undefined]);
    for (let read = await reader.read(); failures.length === 0; read = await reader.read()) {
      if (read.value?.kind === "projection-failed") failures.push(read.value.id);
    }
    assertEquals(failures, [failing!.id]);
    await reader.cancel();
  }, clock);
});

test("project() requires a hosted kind, its state class and a unique name", async () => {
  await live(new AuditedStore(), async (entities) => {
    assertThrows(() => entities.project("a", { name: "nobody" }, Balance, () => {}), TypeError, "host it first");
    assertThrows(() => entities.project("a", Plain, Balance, () => {}), TypeError, "is not an instance of Balance");
    const first = entities.project("a", Kept, Balance, () => {});
    assertThrows(() => entities.project("a", Kept, Balance, () => {}), TypeError, "twice");
    await first[Symbol.asyncDispose]();
    await entities.project("a", Kept, Balance, () => {})[Symbol.asyncDispose]();
    await entities.close();
    assertThrows(() => entities.project("a", Kept, Balance, () => {}), Error, "are closed");
    await assertRejects(() => entities.at(Kept, "ada").send(add(1)), Error, "are closed");
  });
});

for (
  const [when, closingCall, left] of [["its batch fails", 1, [1, 2, 3]], ["it retries one by one", 2, [2, 3]]] as const
) {
  test(`a projection that is closed while ${when} gets the remaining events the next time`, async () => {
    await live(new AuditedStore(), async (entities) => {
      for (const n of [1, 2, 3]) await entities.at(Kept, "ada").send(add(n));
      const closed = Promise.withResolvers<void>();
      let calls = 0;
      const first = entities.project("totals", Kept, Balance, () => {
        if (++calls === closingCall) closed.resolve(first[Symbol.asyncDispose]());
        if (calls === 1) throw new Error("The database is down");
      });
      await closed.promise;
      const told: number[] = [];
      await entities.project("totals", Kept, Balance, (events) => {
        for (const { event } of events) if (event.type === "added") told.push(event.n);
      }).caughtUp();
      assertEquals(told, [...left]);
    });
  });
}

test("disposing of a projection twice does not detach its successor", async () => {
  await live(new AuditedStore(), async (entities, clock) => {
    const first = entities.project("totals", Kept, Balance, () => {});
    await first[Symbol.asyncDispose]();
    let count = 0;
    await entities.project("totals", Kept, Balance, (events) => count += events.length).caughtUp();
    await first[Symbol.asyncDispose]();
    await entities.at(Kept, "ada").send(add(1));
    await clock.advance(100);
    assertEquals(count, 1);
  });
});

for (const method of ["cursor", "history", "moveCursor"] as const) {
  test(`a projection reports that the store's ${method}() fails, and resumes`, async () => {
    const store = new AuditedStore();
    await live(store, async (entities, clock) => {
      await entities.at(Kept, "ada").send(add(1));
      const events = Array.fromAsync(entities.events);
      const error = new Error("The disk is broken");
      engineOf(store)[method] = () => {
        Reflect.deleteProperty(engineOf(store), method);
        return Promise.reject<never>(error);
      };
      const totals = entities.project("totals", Kept, Balance, () => {});
      await clock.advance(1_000);
      assertEquals(totals.status.toldId > 0, true);
      await entities.close();
      assertEquals(await events, [{ kind: "projection-failed", name: "totals", id: 0, error }]);
    });
  });
}

Deno.test("compaction keeps the events of a projection that has not processed any yet", async () => {
  const folder = await Deno.makeTempDir();
  try {
    await using store = await SqliteStore.open(`${folder}/store.db`);
    await live(store, async (entities) => {
      const failed = Promise.withResolvers<void>();
      await using _down = entities.project("totals", Kept, Balance, () => {
        failed.resolve();
        throw new Error("The database is down");
      });
      await Promise.all(Array.from({ length: 120 }, () => entities.at(Kept, "ada").send(add(1))));
      await failed.promise;
      await store.compact({ onlyDeleted: false });
    });
    let count = 0;
    await live(store, (entities) => entities.project("totals", Kept, Balance, (all) => count += all.length).caughtUp());
    assertEquals(count, 120);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

test("a projection that hangs is reported, gets a signal, and delays close() by 5 s without losing its events", async () => {
  const store = new AuditedStore();
  await live(store, async (entities, clock) => {
    const events = Array.fromAsync(entities.events);
    const batch = Promise.withResolvers<void>();
    let signal: AbortSignal | undefined;
    entities.project("mail", Kept, Balance, (_, context) => (signal = context.signal, batch.promise));
    await entities.at(Kept, "ada").send(add(1));
    await clock.advance(3_600_000);
    let isClosed = false;
    entities.close().then(() => isClosed = true);
    await clock.advance(4_999);
    assertEquals([signal?.aborted, isClosed], [true, false]);
    await clock.advance(1);
    assertEquals([isClosed, (await events).map(({ kind }) => kind)], [true, ["committed", "projection-failed"]]);
    batch.resolve();
    await clock.settle();
  });
  let count = 0;
  await live(store, (entities) => entities.project("mail", Kept, Balance, (all) => count += all.length).caughtUp());
  assertEquals(count, 1);
});

test("a projection gets distinct ordered ids and uids for the parts of an event that a migration splits", async () => {
  const store = new AuditedStore();
  await live(store, async (entities) => {
    for (const n of [1, 2]) await entities.at(Kept, "ada").send(add(n));
  });
  await using system = new ActorSystem({ clock: new ManualClock() });
  await using entities = await Entities.open(system, { store });
  const events = { added: () => Array(3).fill({ type: "added", n: 1 }) };
  entities.host(Kept, () => new KeptAccount(), { migrations: [{ events }] });
  const told: { id: number; uid: string }[] = [];
  await entities.project("parts", Kept, Balance, (events) => told.push(...events)).caughtUp();
  assertEquals(told.map(({ id }) => id), [1024, 1024.25, 1024.5, 2048, 2048.25, 2048.5]);
  assertEquals(new Set(told.map(({ uid }) => uid)).size, 6);
});

Deno.test("a uid stays with its event through a restore and an import, and no later event gets it", () =>
  inFolder(async (folder) => {
    const uidsAfterAdd = (store: SqliteStore, now: number) =>
      live(store, async (entities) => {
        await entities.at(Kept, "ada").send(add(1));
        const uids: string[] = [];
        await entities.project(`${now}`, Kept, Balance, (all) => uids.push(...all.map(({ uid }) => uid))).caughtUp();
        return uids;
      }, new ManualClock(now));
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    const [first] = await uidsAfterAdd(store, 1_000);
    await store.backup(`${folder}/backup.db`);
    await using imported = await SqliteStore.open(`${folder}/imported.db`, { durability: "crash" });
    await imported.import(store.export());
    await using restored = await SqliteStore.open(`${folder}/backup.db`, { durability: "crash" });
    const all = await Promise.all([store, restored, imported].map((one, n) => uidsAfterAdd(one, 2_000 + n)));
    assertEquals([all.map((uids) => uids[0]), new Set(all.flat()).size], [[first, first, first], 4]);
  }));

Deno.test("compact() names the projections that block it, and a later projection reports the missing events once", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await live(store, (entities) => entities.project("old", Kept, Balance, () => {}).caughtUp());
    const events = await live(store, async (entities) => {
      const events = Array.fromAsync(entities.events);
      await Promise.all(Array.from({ length: 120 }, () => entities.at(Kept, "ada").send(add(1))));
      assertEquals(await store.compact({ onlyDeleted: false }), { heldBackBy: ["old"], isErased: true });
      await entities.project("early", Kept, Balance, () => {}).caughtUp();
      assertEquals(await entities.projections(), [
        { name: "early", isHoldingBack: false },
        { name: "old", isHoldingBack: true },
      ]);
      assertEquals([await entities.retireProjection("old"), await entities.retireProjection("old")], [true, false]);
      assertEquals(await store.compact({ onlyDeleted: false }), { heldBackBy: [], isErased: true });
      for (const _ of ["new", "resumed"]) {
        await using late = entities.project("late", Kept, Balance, () => {});
        await late.caughtUp();
      }
      await entities.close();
      return (await events).filter(({ kind }) => kind !== "committed");
    });
    assertEquals(events, [{ kind: "projection-incomplete", name: "late", entity: "kept", actors: 1 }]);
  }));

Deno.test("a projection that is imported into a used store gets a deleted actor's events, and reports its gaps once", () =>
  inFolder(async (folder) => {
    await using source = await SqliteStore.open(`${folder}/source.db`, { durability: "crash" });
    await live(source, async (entities) => {
      await entities.project("report", Kept, Balance, () => {}).caughtUp();
    });
    await live(source, async (entities) => {
      await entities.at(Kept, "ada").send(add(1));
      await entities.at(Kept, "ada").send({ type: "close", to: "bob" });
    });
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await live(store, async (entities) => {
      await Promise.all(Array.from({ length: 120 }, () => entities.at(Kept, "eve").send(add(1))));
      await store.compact({ onlyDeleted: false });
      await entities.at(Kept, "eve").send(add(1));
    });
    await store.import(source.export());
    // This is how the store marks a projection that starts over.
    assertEquals(await engineOf(store).cursor("report"), -1);
    assertEquals((await store.compact({ onlyDeleted: false })).heldBackBy, ["report"]);

    const ofAda: string[] = [];
    const events = await live(store, async (entities) => {
      const events = Array.fromAsync(entities.events);
      for (const _ of ["imported", "resumed"]) {
        await using report = entities.project("report", Kept, Balance, (all) => {
          for (const { key, event } of all) if (key === "ada") ofAda.push(event.type);
        });
        await report.caughtUp();
      }
      await entities.close();
      return (await events).filter(({ kind }) => kind !== "committed");
    });
    assertEquals(ofAda, ["added", "~deleted"]);
    assertEquals(events, [{ kind: "projection-incomplete", name: "report", entity: "kept", actors: 1 }]);
  }));

Deno.test("a stored projection that an import has marked to start over gets every event", () =>
  inFolder(async (folder) => {
    runInFile(`${folder}/store.db`, await Deno.readTextFile(new URL("fixtures/imported.sql", import.meta.url)));
    await using store = await SqliteStore.open(`${folder}/store.db`);
    assertEquals((await store.compact({ onlyDeleted: false })).heldBackBy, ["report"]);
    const told: string[] = [];
    await live(store, async (entities) => {
      await using report = entities.project("report", Kept, Balance, (all) => {
        for (const { key, event } of all) if (key !== "bob") told.push(`${key} ${event.type}`);
      });
      await report.caughtUp();
    });
    assertEquals(told, ["eve added", "ada added", "ada ~deleted"]);
  }));

test("retireProjection() stops a running projection, and one with the same name starts from the beginning", async () => {
  await live(new AuditedStore(), async (entities) => {
    let count = 0;
    await entities.at(Kept, "ada").send(add(1));
    for (const expected of [1, 2]) {
      await entities.project("totals", Kept, Balance, (all) => count += all.length).caughtUp();
      assertEquals(
        [await entities.retireProjection("totals"), await entities.projections(), count],
        [true, [], expected],
      );
    }
  });
});
