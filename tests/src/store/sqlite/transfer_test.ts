// Exports, imports, backups and compaction of a store in a file, while it is in use.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { SqliteStore, StoreError } from "../../../../src/durable/mod.ts";
import type { ExclusiveStore } from "../../../../src/store/store.ts";
import { readImport } from "../../../../src/store/import_source.ts";
import { DELETED } from "../../../../src/store/turn.ts";
import { inFolder } from "../../../support/folder.ts";
import { heavyTest, longTest } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { Kept, live, Plain } from "../../durable/accounts.ts";
import { add } from "../../durable/accounts.ts";
import { engineOf, event, state, turn, Writer } from "../../durable/engines.ts";
import { assertMergesReleases, assertRefusesDamage, formsOfSample, SAMPLE } from "../exports.ts";

needs("read", "write");

/** Runs a test with as many empty stores as it takes. */
async function withStores(act: (...stores: SqliteStore[]) => Promise<void>): Promise<void> {
  await inFolder(async (folder) => {
    await using owned = new AsyncDisposableStack();
    const stores: SqliteStore[] = [];
    for (let n = 0; n < act.length; n++) {
      stores.push(owned.use(await SqliteStore.open(`${folder}/${n}.db`, { durability: "crash" })));
    }
    await act(...stores);
  });
}

/** The lines of an export. */
async function linesOf(store: SqliteStore): Promise<string[]> {
  return (await new Response(store.export()).text()).trimEnd().split("\n");
}

function streamOf(lines: readonly string[] | string): ReadableStream<Uint8Array> {
  return new Blob([typeof lines === "string" ? lines : lines.join("\n")]).stream();
}

/** Everything that can be in a store. */
async function fill(engine: ExclusiveStore): Promise<void> {
  const writer = await Writer.of(engine);
  const odd = JSON.stringify({ half: "\ud800", zero: "\0", line: "\n", face: "😀" });
  const answered = { id: "add k", content: "c", answer: '{"reply":"1"}', at: 5, until: 9 };
  await writer.write(
    turn("plain/a/b", { state: { ...state(odd), missing: '[["gone"]]' }, answered }),
    turn("kept/ada", { state: state('{"total":0}'), events: [event(1, odd), event(2)], snapshot: state("{}", 2) }),
    turn("kept/bob", { state: state("{}"), events: [event(1)] }),
    turn("kept/ada", { events: [event(3)], timers: new Map([["x", { name: "x", dueAt: 7, text: '{"type":"x"}' }]]) }),
    turn("kept/bob", { isDeleted: true, state: state("", 2), events: [event(2, "{}", DELETED)] }),
    turn("kept/ada", {
      tells: [{ target: "kept/bob", text: '{"type":"t"}' }, { target: "plain/x", text: '{"type":"u"}' }],
    }),
  );
  const { events } = await engine.history("kept", 0);
  await engine.moveCursor("sums", events[2]!.id);
  await engine.moveCursor("new", 0);
}

Deno.test("SqliteStore.export() followed by import() reproduces the store", () =>
  withStores(async (one, two) => {
    await fill(engineOf(one));
    const lines = await linesOf(one);
    for (const line of lines) assertEquals(typeof JSON.parse(line), "object");
    assertEquals(lines.slice(0, 2), [
      SAMPLE[0],
      '{"kind":"kept","key":"ada","state":{"total":0},"seq":0,"version":0}',
    ]);
    const progress: number[] = [];
    await two.import(streamOf(lines), { onProgress: (done) => progress.push(done) });
    assertEquals(progress.at(-1), lines.length - 1);
    assertEquals(await linesOf(two), lines);
    const [from, to] = [engineOf(one), engineOf(two)];
    for (const entityId of ["plain/a/b", "kept/ada", "kept/bob"]) {
      const [expected, found] = await Promise.all([from, to].map((engine) => engine.load(entityId)));
      assertEquals(
        { ...found!, events: found!.events.map(({ seq }) => seq) },
        { ...expected!, events: expected!.events.map(({ seq }) => seq) },
      );
    }
    // A projection goes on behind the same event.
    const told = await to.history("kept", await to.cursor("sums"));
    assertEquals(told.events.map(({ stream: entityId, seq }) => `${entityId} ${seq}`), ["kept/ada 3", "kept/bob 2"]);
    assertEquals((await to.tells(undefined)).map(({ target }) => target), ["kept/bob", "plain/x"]);
    // And what is written next comes after all of it.
    const writer = await Writer.of(to);
    assertEquals(
      await writer.write(turn("kept/ada", { events: [event(4)], tells: [{ target: "k/a", text: "{}" }] })),
      "stored",
    );
    assertEquals((await to.history("kept", 0)).events.at(-1)!.seq, 4);
  }));

heavyTest(
  "SqliteStore.import() accepts re-encoded and compressed exports in chunks of any size",
  () =>
    withStores(async (store) => {
      const forms = Object.entries(await formsOfSample());
      const signal = new AbortController().signal;
      for (const [name, bytes] of forms.slice(2, -1)) {
        const chunks = await Array.fromAsync(
          readImport(ReadableStream.from(Array.from(bytes, (byte) => Uint8Array.of(byte))), signal),
        );
        assertEquals(await new Blob(chunks).text(), `${SAMPLE.join("\n")}\n`, name);
      }
      await store.import(ReadableStream.from(Array.from(forms[0]![1], (byte) => Uint8Array.of(byte))));
      assertEquals(await linesOf(store), [...SAMPLE]);
      // The last check of all is what refuses these.
      for (const [name, bytes] of forms) {
        await assertRejects(() => store.import(new Blob([bytes]).stream()), StoreError, "already has data", name);
      }
    }),
);

Deno.test("The releases of a kind are imported and exported in their order", () =>
  withStores(async (one, two) => {
    await assertMergesReleases(one, engineOf(one));
    await two.import(one.export());
    assertEquals(await engineOf(two).releases("k"), await engineOf(one).releases("k"));
  }));

Deno.test("An export that was filtered on purpose is imported once its count of lines is removed", () =>
  withStores(async (store) => {
    await store.import(streamOf([...SAMPLE.slice(0, 2), '{"end":true}']));
    assertEquals(await linesOf(store), [...SAMPLE.slice(0, 2), '{"end":true,"lines":3}']);
  }));

Deno.test("SqliteStore.import() stores nothing if a line is invalid, and names the line", () =>
  withStores(async (store) => {
    await using _ = store;
    await fill(engineOf(store));
    const before = await linesOf(store);
    const [first, last] = ['{"format":"cinema-durable","version":1}', '{"end":true}'];
    const about = '"kind":"k","key":"a"';
    const good = `{${about},"state":{},"seq":0,"version":0}`;
    await assertRefusesDamage(store);
    const known = streamOf([first, good, good.replace('"k","key":"a"', '"kept","key":"ada"'), last]);
    const error = await assertRejects(() => store.import(known), StoreError, "Line 3: the store already has data of");
    assertEquals(error.reason, "exists");
    const brokenOff = ReadableStream.from((async function* () {
      for (const line of [first, good]) yield new TextEncoder().encode(`${line}\n`);
      await Promise.resolve();
      throw new Error("the network is away");
    })()) as unknown as ReadableStream<Uint8Array>;
    await assertRejects(() => store.import(brokenOff), StoreError, "the network is away");
    assertEquals(await linesOf(store), before);
    await store.import(streamOf([first, good, last]));
    assertEquals((await engineOf(store).load("k/a")).state, state("{}"));
  }));

Deno.test("Imported data is visible immediately, even to actors that were already loaded", () =>
  withStores(async (one, two) => {
    for (const kind of [Plain, Kept]) {
      await live(one, async (entities) => {
        await entities.at(kind, "ada").send(add(5));
        await entities.at(kind, "bob").send({ type: "pay", to: "ada", n: 1 });
      });
    }
    const lines = await linesOf(one);
    await live(two, async (entities) => {
      for (const kind of [Plain, Kept]) {
        assertEquals(await entities.at(kind, "ada").send({ type: "list" }), []);
        assertEquals(await entities.at(kind, "eve").send(add(1)), 1);
      }
      // Messages come all the time, also when the store has the actors and nobody knows it yet.
      let isOver = false;
      const imported = two.import(streamOf(lines)).finally(() => {
        isOver = true;
      });
      let turns = 0;
      for (; !isOver; turns++) {
        const answers = [Plain, Kept].flatMap((kind) => [
          entities.at(kind, "eve").send(add(1)),
          entities.at(kind, "ada").send({ type: "list" }),
        ]);
        assertEquals((await Promise.all(answers)).filter((answer) => answer === turns + 2).length, 2);
      }
      await imported;
      for (const kind of [Plain, Kept]) {
        const ada = entities.at(kind, "ada");
        const list = await ada.send({ type: "list" });
        assertEquals(list[0], 5);
        const total = list.reduce((sum, n) => sum + n, 0);
        assertEquals(await ada.send(add(10)), total + 10);
        assertEquals(await entities.at(kind, "eve").send(add(0)), turns + 1);
      }
    });
  }));

Deno.test("An actor that was written to during the import is not written over: the import is refused", () =>
  withStores(async (one, two) => {
    await live(one, async (entities) => void await entities.at(Plain, "ada").send(add(5)));
    const lines = await linesOf(one);
    await live(two, async (entities) => {
      const slow = new TransformStream<Uint8Array, Uint8Array>();
      const refused = assertRejects(() => two.import(slow.readable), StoreError, "already has data of plain/ada");
      const writer = slow.writable.getWriter();
      await writer.write(new TextEncoder().encode(`${lines.slice(0, -1).join("\n")}\n`));
      assertEquals(await entities.at(Plain, "ada").send(add(1)), 1);
      await writer.write(new TextEncoder().encode(lines.at(-1)));
      await writer.close();
      await refused;
      assertEquals(await entities.at(Plain, "ada").send(add(1)), 2);
    });
  }));

longTest(
  "export() and backup() take a consistent snapshot despite concurrent writes",
  () =>
    inFolder(async (folder) => {
      await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
      const writer = await Writer.of(engineOf(store));
      const text = JSON.stringify({ text: "x".repeat(3_000) });
      const actors = Array.from({ length: 300 }, (_, n) => `k/${n}`);
      // Each commit changes all actors, so that all of them have the same number at any moment.
      const change = (n: number) => writer.write(...actors.map((actor) => turn(actor, { state: state(text, n) })));
      await change(0);
      const reader = store.export().getReader();
      const { value: first } = await reader.read();
      const copied: number[] = [];
      let isOver = false;
      const copying = store.backup(`${folder}/copy.db`, { onProgress: (pages) => copied.push(pages) }).finally(() => {
        isOver = true;
      });
      let changes = 0;
      while (!isOver || changes < 3) await change(++changes);
      await copying;
      assert(copied.length > 0);
      let exported = new TextDecoder().decode(first);
      for (let next = await reader.read(); !next.done; next = await reader.read()) {
        exported += new TextDecoder().decode(next.value);
      }
      const seqsOf = (lines: string) => new Set(Array.from(lines.matchAll(/"seq":(\d+)/g), ([, seq]) => seq));
      assertEquals(seqsOf(exported), new Set(["0"]));
      await using copy = await SqliteStore.open(`${folder}/copy.db`);
      assertEquals(seqsOf((await linesOf(copy)).join()).size, 1);
      const error = await assertRejects(() => store.backup(`${folder}/copy.db`), StoreError, "already exists");
      assertEquals(error.reason, "exists");
      await assertRejects(() => store.backup(`${folder}/copy.db/copy.db`), StoreError, "Cannot write the backup");
      await store.backup(`${folder}/new/folder/copy.db`);
      // What a killed process has left of a copy is no obstacle.
      await Deno.writeTextFile(`${folder}/next.db-part`, "a part of something");
      await store.backup(`${folder}/next.db`);
      await using next = await SqliteStore.open(`${folder}/next.db`);
      assertEquals(seqsOf((await linesOf(next)).join()), new Set([`${changes}`]));
    }),
);

longTest(
  "Long SqliteStore operations stop on abort or close(), and leave no temporary files",
  () =>
    inFolder(async (folder) => {
      const store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
      const writer = await Writer.of(engineOf(store));
      const text = JSON.stringify({ text: "x".repeat(100_000) });
      await writer.write(...Array.from({ length: 20 }, (_, n) => turn(`k/${n}`, { state: state(text) })));
      const before = (await linesOf(store)).length;
      const reason = new Error("enough");
      const signal = AbortSignal.abort(reason);
      for (
        const act of [
          () => store.backup(`${folder}/copy.db`, { signal }),
          () => store.import(streamOf("{}"), { signal }),
          () => store.compact({ signal }),
        ]
      ) assertEquals(await assertRejects(act), reason);
      const during = new AbortController();
      const stop = () => during.abort(reason);
      const endless = new ReadableStream<Uint8Array>({
        start: (controller) =>
          controller.enqueue(new TextEncoder().encode('{"format":"cinema-durable","version":1}\n')),
      });
      const options = { signal: during.signal, onProgress: stop };
      assertEquals(await assertRejects(() => store.import(endless, options)), reason);
      const copying = new AbortController();
      const copy = store.backup(`${folder}/copy.db`, {
        signal: copying.signal,
        onProgress: () => copying.abort(reason),
      });
      assertEquals(await assertRejects(() => copy), reason);
      assertEquals((await linesOf(store)).length, before);
      // An export that nobody reads to its end, and one that is taken back.
      const reader = store.export().getReader();
      await reader.read();
      await store.export().cancel();
      const late = assertRejects(() => store.backup(`${folder}/copy.db`), StoreError, "the store is closed");
      await store.close();
      await late;
      const { reason: why } = await assertRejects(async () => {
        while (!(await reader.read()).done);
      }, StoreError);
      assertEquals(why, "closed");
      const names = await Array.fromAsync(Deno.readDir(folder), ({ name }) => name);
      assertEquals(names.sort(), ["store.db", "store.db-lock"]);
    }),
);

Deno.test("SqliteStore.compact({ onlyDeleted: false }) keeps states and unprojected events, and reclaims disk space", () =>
  inFolder(async (folder) => {
    const path = `${folder}/store.db`;
    let store = await SqliteStore.open(path, { durability: "crash" });
    const add1000 = (key: string) =>
      live(store, async (entities) => {
        const actor = entities.at(Kept, key);
        for (let n = 0; n < 10; n++) await Promise.all(Array.from({ length: 100 }, () => actor.send(add(1))));
      });
    for (const key of ["ada", "bob"]) await add1000(key);
    let engine = engineOf(store);
    const events = async () => (await engine.history("kept", 0)).events.length;
    const untold = (await engine.history("kept", 0)).lastId;
    await engine.moveCursor("sums", untold);
    const done: number[] = [];
    await store.compact({ onlyDeleted: false, onProgress: (actors) => done.push(actors) });
    assertEquals(done, [2]);
    assertEquals((await engine.history("kept", untold)).events.length, 1_000);
    await engine.moveCursor("sums", Number.MAX_SAFE_INTEGER);
    await store.close();
    const { size } = await Deno.stat(path);
    store = await SqliteStore.open(path, { durability: "crash" });
    engine = engineOf(store);
    await live(store, async (entities) => {
      const ada = entities.at(Kept, "ada");
      assertEquals(await ada.send(add(1)), 1_001);
      const compacted = store.compact({ onlyDeleted: false });
      assertEquals(await ada.send(add(1)), 1_002);
      await compacted;
      assertEquals(await ada.send(add(1)), 1_003);
    });
    assert(await events() < 1_000, `${await events()} events are left`);
    await store.compact({ onlyDeleted: false });
    await live(store, async (entities) => {
      assertEquals(
        [await entities.at(Kept, "ada").send(add(1)), await entities.at(Kept, "bob").send(add(1))],
        [1_004, 1_001],
      );
    });
    await store.close();
    const left = (await Deno.stat(path)).size;
    // Each table and index keeps a page even when it is empty.
    await (await SqliteStore.open(`${folder}/empty.db`)).close();
    const empty = (await Deno.stat(`${folder}/empty.db`)).size;
    assert(left - empty < 0.5 * (size - empty), `${left} of ${size} bytes are left`);
  }));

Deno.test("A timer beyond the safe integers is loaded, exported and imported", () =>
  withStores(async (one, two) => {
    const far = [2 ** 53 + 2e12, 1e19, Number.MAX_VALUE];
    const timers = new Map(far.map((dueAt) => [`${dueAt}`, { name: `${dueAt}`, dueAt, text: '{"type":"x"}' }]));
    await (await Writer.of(engineOf(one))).write(turn("plain/a", { timers }));
    await two.import(one.export());
    for (const engine of [one, two].map(engineOf)) {
      const { timers } = await engine.load("plain/a");
      assertEquals([...timers.map(({ dueAt }) => dueAt), await engine.nextTimerAt(0)], Array(4).fill(2 ** 53 - 1));
    }
  }));
