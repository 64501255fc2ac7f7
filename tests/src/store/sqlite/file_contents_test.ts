// What is in the bytes of a store's files: whose log it is, and nothing that was deleted.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { DatabaseSync } from "node:sqlite";
import { SqliteStore, StoreError } from "../../../../src/durable/mod.ts";
import { DELETED } from "../../../../src/store/turn.ts";
import { SeededRandom } from "../../../../src/testing/spi.ts";
import { inFolder } from "../../../support/folder.ts";
import { runText } from "../../../support/own_disk.ts";
import { longTest } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { engineOf, event, state, turn, Writer } from "../../durable/engines.ts";

needs("read", "write", "run");

const open = (path: string) => SqliteStore.open(path, { durability: "crash" });

/** Leaves at `to` what a crash of the store at `from` would. */
async function crash(from: string, to: string): Promise<void> {
  for (const suffix of ["", "-wal"]) await Deno.copyFile(from + suffix, to + suffix);
}

async function stateIn(path: string): Promise<string | undefined> {
  await using store = await open(path);
  return (await engineOf(store).load("k/a")).state?.text;
}

Deno.test("SqliteStore replays its own WAL after a crash, but refuses a file copied over it until the WAL is deleted", () =>
  inFolder(async (folder) => {
    const path = `${folder}/store.db`;
    {
      await using store = await open(path);
      await (await Writer.of(engineOf(store))).write(turn("k/a", { state: state("1") }));
    }
    await Deno.copyFile(path, `${folder}/closed.db`);
    await using store = await open(path);
    const writer = await Writer.of(engineOf(store));
    const write = (text: string) => writer.write(turn("k/a", { state: state(text) }));
    await write("2");
    await store.backup(`${folder}/backup.db`);
    await write("3");
    await crash(path, `${folder}/early.db`);
    // A checkpoint has reached the file, and the log has not started over.
    using other = new DatabaseSync(path);
    other.exec("pragma wal_checkpoint(passive)");
    await crash(path, `${folder}/checkpointed.db`);
    await Deno.copyFile(path, `${folder}/running.db`);
    await write("4");
    other.exec("pragma wal_checkpoint(passive)");
    await write("5");
    await crash(path, `${folder}/late.db`);
    await crash(path, `${folder}/torn.db`);
    const log = await Deno.readFile(`${folder}/torn.db-wal`);
    await Deno.writeFile(`${folder}/torn.db-wal`, log.fill(7, 2_000));

    for (
      const [copy, crashed, text] of [["closed", "early", "1"], ["backup", "early", "2"], ["running", "late", "3"]]
    ) {
      const restored = `${folder}/${copy}.db`;
      await Deno.copyFile(`${folder}/${crashed}.db-wal`, `${restored}-wal`);
      const error = await assertRejects(() => open(restored), StoreError, `${copy}.db-wal belongs to another copy`);
      assertEquals(error.reason, "damaged");
      await Deno.remove(`${restored}-wal`);
      assertEquals(await stateIn(restored), text);
    }
    for (const [name, text] of Object.entries({ early: "3", checkpointed: "3", late: "5", torn: "4" })) {
      assertEquals(await stateIn(`${folder}/${name}.db`), text, name);
    }
  }));

async function hasSecret(...paths: string[]): Promise<boolean> {
  const files = await Promise.all(paths.map((path) => Deno.readFile(path)));
  return files.some((bytes) => new TextDecoder("latin1").decode(bytes).includes("SECRET"));
}

Deno.test("compact() erases every trace of deleted actors while others are written, and harms none of those", () =>
  inFolder(async (folder) => {
    const path = `${folder}/store.db`;
    await using store = await open(path);
    const writer = await Writer.of(engineOf(store));
    const random = new SeededRandom(1);
    const below = (n: number) => Math.floor(random.next() * n);
    const entityIdOf = (n: number) => `k/${n % 2 === 0 ? "public" : "SECRET"}${n}`;
    const seqs = new Map<string, number>();
    const expected = new Map<string, string>();
    /** Rows of all sizes, so that they move between pages and spill into overflow pages. */
    function change(n: number) {
      const entityId = entityIdOf(n);
      const text = JSON.stringify({ type: entityId.repeat(below([10, 40, 1_000][below(3)]!)) });
      const seq = (seqs.get(entityId) ?? 0) + 1;
      seqs.set(entityId, seq);
      expected.set(entityId, text);
      const timers = new Map([["t", { name: "t", dueAt: seq, text }]]);
      return turn(entityId, { state: state(text), events: [event(seq, text)], timers });
    }
    for (let round = 0; round < 20; round++) {
      await writer.write(...Array.from({ length: 100 }, () => change(below(800))));
    }
    const deleted = [...seqs].filter(([entityId]) => entityId.includes("SECRET"));
    await writer.write(...deleted.map(([entityId, seq]) => {
      expected.delete(entityId);
      return turn(entityId, { isDeleted: true, state: state("", seq + 1), events: [event(seq + 1, "{}", DELETED)] });
    }));

    let isOver = false;
    const compacted = store.compact({ onlyDeleted: false }).finally(() => isOver = true);
    while (!isOver) await writer.write(change(2 * below(400)), change(2 * below(400)));
    assert((await compacted).isErased);
    assert((await Deno.stat(path)).size > 4_096_000, "It takes several steps");
    await writer.write(...Array.from({ length: 400 }, (_, n) => change(2 * n)));
    await store.backup(`${folder}/backup.db`);
    assertEquals(await hasSecret(path, `${path}-wal`, `${folder}/backup.db`), false);

    using copy = new DatabaseSync(`${folder}/backup.db`);
    assertEquals(copy.prepare("pragma integrity_check").get()!["integrity_check"], "ok");
    const latestEvents = "(select stream, text, max(seq) from event group by stream)";
    for (const table of ["state", "timer", latestEvents]) {
      const rows = copy.prepare(`select stream, text from ${table}`).all();
      assertEquals(rows.length, expected.size);
      for (const { stream: entityId, text } of rows) assertEquals(text, expected.get(`${entityId}`));
    }
  }));

Deno.test("compact() says when an export keeps it from erasing, and does not disturb the export", () =>
  inFolder(async (folder) => {
    const path = `${folder}/store.db`;
    await using store = await open(path);
    const writer = await Writer.of(engineOf(store));
    const large = state(JSON.stringify({ text: "x".repeat(300_000) }));
    await writer.write(turn("k/a", { state: large }), turn("k/b", { state: large }));
    await writer.write(turn("k/c", { state: state('{"text":"SECRET"}') }));
    const exported = store.export();
    const reader = exported.getReader();
    await reader.read();
    reader.releaseLock();
    await writer.write(turn("k/c", { isDeleted: true }));
    assertEquals((await store.compact({ onlyDeleted: false })).isErased, false);
    assert((await new Blob(await Array.fromAsync(exported)).text()).includes("SECRET"));
    assertEquals((await store.compact({ onlyDeleted: false })).isErased, true);
    assertEquals(await hasSecret(path, `${path}-wal`), false);
  }));

Deno.test("Large rows among small ones are loaded and exported whole, and in their order", () =>
  inFolder(async (folder) => {
    await using store = await open(`${folder}/store.db`);
    const engine = engineOf(store);
    const texts = Array.from(
      { length: 205 },
      (_, n) => `{"type":"${n}","x":"${"é".repeat(n % 100 < 2 ? 220_000 : 0)}"}`,
    );
    const timers = texts.map((text, n) => ({ name: "t".repeat(n), dueAt: n, text }));
    await (await Writer.of(engine)).write(turn("k/a", {
      state: state("{}"),
      events: texts.map((text, n) => event(n + 1, text)),
      timers: new Map(timers.map((timer) => [timer.name, timer])),
    }));
    const loaded = await engine.load("k/a");
    assertEquals(loaded.timers, timers);
    const events = [...loaded.events, ...await engine.eventsAfter("k/a", loaded.events.length)];
    assertEquals(events.map(({ text }) => text), texts);
    const lines = (await new Response(store.export()).text()).split("\n").slice(2, -2).map((line) => JSON.parse(line));
    assertEquals(lines.map(({ message, data }) => JSON.stringify(message ?? data)), [...texts, ...texts]);
  }));

longTest("Events that together exceed the heap are written, loaded and exported", () =>
  inFolder(async (folder) => {
    const program = `
      import { ActorSystem } from "@cinema/cinema";
      import { DurableActor, Entities, entity, SqliteStore } from "@cinema/cinema/durable";
      class Count {
        n = 0;
        uploaded() { this.n++; }
      }
      class Log extends DurableActor<any, Count> {
        upload() {
          this.persist({ type: "uploaded", text: "x".repeat(1_000_000) });
          return this.state.n;
        }
      }
      const Logs = entity<any>("log");
      await using system = new ActorSystem({ askTimeout: 60_000 });
      await using store = await SqliteStore.open("${folder}/store.db", { durability: "crash" });
      let [count, bytes] = [0, 0];
      for (const uploads of [60, 1]) {
        await using entities = await Entities.open(system, { store });
        entities.host(Logs, () => new Log(new Count()));
        for (let n = 0; n < uploads; n++) count = await entities.at(Logs, "a").send({ type: "upload" });
      }
      for await (const chunk of store.export()) bytes += chunk.length;
      console.log(count, Math.floor(bytes / 1e6));`;
    const flags = [`--allow-read=${folder}`, `--allow-write=${folder}`, "--v8-flags=--max-old-space-size=48"];
    assertEquals((await runText(program, flags)).stdout, "61 61\n");
  }));
