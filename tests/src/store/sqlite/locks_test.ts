// A store beside other users of its file: it releases none of their locks, and notices when its own have failed.

import { assert, assertEquals, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import process from "node:process";
import { DatabaseSync } from "node:sqlite";
import { NotStoredError, SqliteStore, StoreError } from "../../../../src/durable/mod.ts";
import { checkHistories } from "../../../../src/testing/spi.ts";
import { inFolder } from "../../../support/folder.ts";
import { isLong } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { forSeeds, type Seeded } from "../../../support/seeded.ts";
import { add, live, Plain, PlainAccount } from "../../durable/accounts.ts";
import { engineOf, state, turn, Writer } from "../../durable/engines.ts";
import { addInSecondProcess, isLocked, Neighbour, shell, testWithShell } from "./neighbours.ts";
import { posixTest, UNLINKING } from "../../../support/posix.ts";

needs("read", "write", "run");

const open = (path: string) => SqliteStore.open(path, { durability: "crash" });
const addTo = (store: SqliteStore, n: number) => live(store, (entities) => entities.at(Plain, "ada").send(add(n)));
const exportOf = (store: SqliteStore) => new Response(store.export()).text();

async function totalIn(path: string): Promise<number> {
  await using store = await open(path);
  return await addTo(store, 0);
}

/** A connection of the program itself, as for reports. It has a lock from its first read until it closes. */
function connect(path: string): DatabaseSync {
  const database = new DatabaseSync(path, { readOnly: true, timeout: 5_000 });
  database.prepare("select count(*) from state").get();
  return database;
}

/** How many handles this process has of a file. */
async function handlesOf(path: string): Promise<number> {
  const lines = (await new Neighbour("ls", "-l", `/proc/${process.pid}/fd`).end()).split("\n");
  return lines.filter((line) => line.endsWith(path)).length;
}

testWithShell(
  "No SqliteStore operation releases the file lock of the application's own connection",
  () =>
    inFolder(async (folder) => {
      const path = `${folder}/store.db`;
      let store = await open(path);
      await addTo(store, 1);
      const reports = connect(path);
      const lines = '{"format":"cinema-durable","version":1}\n{"kind":"k","key":"a","state":{},"seq":0,"version":0}\n';
      const steps = {
        "close": () => store.close(),
        "open with a log": async () => store = await open(path),
        "refuse a second store": () => assertRejects(() => open(path), StoreError),
        "backup and export": () => Promise.all([store.backup(`${folder}/backup.db`), exportOf(store)]),
        "import": () => store.import(new Blob([lines, '{"end":true}\n']).stream()),
        "check": () => checkHistories(store, Plain, () => new PlainAccount()),
        "compact": async () => assert((await store.compact()).isErased),
        "write": () => addTo(store, 1),
        "close after compact": () => store.close(),
      };
      for (const [name, step] of Object.entries(steps)) {
        await step();
        assert(await isLocked(path), name);
      }
      reports.close();
      assertEquals(await isLocked(path), false);
    }),
);

Deno.test({
  name: "SqliteStore reuses the file handle that it must keep open, and closes it once no connection is left",
  ignore: process.platform !== "linux",
  fn: () =>
    inFolder(async (folder) => {
      const path = `${folder}/store.db`;
      async function handlesAfterUse(): Promise<number> {
        const store = await open(path);
        await store.compact();
        await store.close();
        return await handlesOf(path);
      }
      assertEquals(await handlesAfterUse(), 0);
      const reports = connect(path);
      assertEquals(await handlesAfterUse(), await handlesAfterUse());
      reports.close();
      assertEquals(await handlesAfterUse(), 0);
    }),
});

posixTest(
  "A store stays locked after its files are read, and serves no stale reply if its lock file is deleted",
  UNLINKING,
  () =>
    inFolder(async (folder) => {
      const path = `${folder}/store.db`;
      await using store = await open(path);
      await live(store, async (entities) => {
        const ada = entities.at(Plain, "ada");
        await ada.send(add(1));
        for (const name of fs.readdirSync(folder)) fs.readFileSync(`${folder}/${name}`);
        if (process.platform === "linux") assertEquals(await addInSecondProcess(path), "locked");
        fs.rmSync(`${path}-lock`);
        assertEquals([await ada.send({ type: "list" }), await ada.send(add(2))], [[1], 3]);
        assertEquals(await addInSecondProcess(path), "total 4");
        await assertRejects(() => ada.send({ type: "list" }), NotStoredError, "Another process has taken over");
      });
    }),
);

posixTest(
  "A store whose -shm file is deleted refuses changes until the other connections have closed",
  UNLINKING,
  () =>
    inFolder(async (folder) => {
      const path = `${folder}/store.db`;
      const store = await open(path);
      await live(store, async (entities) => {
        const ada = entities.at(Plain, "ada");
        await ada.send(add(1));
        const reports = connect(path);
        fs.rmSync(`${path}-shm`);
        await assertRejects(() => store.backup(`${folder}/backup.db`), StoreError, "store.db-shm was deleted");
        const error = await assertRejects(() => ada.send(add(2)), NotStoredError, "close all other connections");
        assertEquals((error.cause as StoreError).reason, "locked");
        reports.close();
        assertEquals(await ada.send(add(3)), 4);
      });
      assert(fs.existsSync(`${path}-shm`));
      const reports = connect(path);
      await store.close();
      fs.rmSync(`${path}-shm`);
      await assertRejects(() => open(path), StoreError, "store.db-shm was deleted");
      reports.close();
      assertEquals(await totalIn(path), 4);
    }),
);

posixTest(
  "close() rejects if a reader keeps commits in a WAL file that was deleted",
  UNLINKING,
  () =>
    inFolder(async (folder) => {
      const path = `${folder}/store.db`;
      const store = await open(path);
      const reports = connect(path);
      reports.exec("begin; select count(*) from state");
      await addTo(store, 1);
      fs.rmSync(`${path}-wal`);
      await assertRejects(() => store.close(), StoreError, "the latest changes may be lost");
      reports.close();
    }),
);

posixTest(
  "A store stops when its file or log is replaced, and writes nothing into what has taken their place",
  UNLINKING,
  () =>
    inFolder(async (folder) => {
      for (
        const [suffix, cause] of [["", "the file was deleted or replaced"], ["-wal", "-wal was replaced"]] as const
      ) {
        const path = `${folder}/store${suffix}.db`;
        const store = await open(path);
        await addTo(store, 1);
        fs.writeFileSync(`${folder}/other`, "other bytes");
        fs.renameSync(`${folder}/other`, path + suffix);
        const error = await assertRejects(() => exportOf(store), StoreError, cause);
        assertEquals(error.reason, "damaged");
        await assertRejects(() => engineOf(store).load("plain/ada"), StoreError, cause);
        await assertRejects(() => engineOf(store).claim(), StoreError, cause);
        await store.close();
        assertEquals(fs.readFileSync(path + suffix, "utf8"), "other bytes");
      }
    }),
);

posixTest(
  "A store goes on when its folder is moved; a file that is moved alone gets every change before it stops",
  UNLINKING,
  () =>
    inFolder(async (folder) => {
      await using store = await open(`${folder}/old/store.db`);
      await addTo(store, 1);
      fs.renameSync(`${folder}/old`, `${folder}/new`);
      assertEquals(await addTo(store, 2), 3);
      await assertRejects(() => store.compact(), StoreError, "its folder was moved");
      fs.renameSync(`${folder}/new`, `${folder}/old`);
      fs.renameSync(`${folder}/old/store.db`, `${folder}/moved.db`);
      await assertRejects(() => store.backup(`${folder}/backup.db`), StoreError, "deleted or replaced");
      await store.close();
      assertEquals(await totalIn(`${folder}/moved.db`), 3);
    }),
);

testWithShell("A file with a hard link opens, unless its other name is in use", () =>
  inFolder(async (folder) => {
    const [path, link] = [`${folder}/store.db`, `${folder}/link.db`];
    await totalIn(path);
    fs.linkSync(path, link);
    {
      await using store = await open(path);
      const error = await assertRejects(() => open(link), StoreError, "2 hard links");
      assertEquals(error.reason, "locked");
      assert(await isLocked(path));
      await addTo(store, 1);
      assertEquals(await shell(path, "select count(*) from state"), "1");
    }
    assertEquals(await totalIn(link), 1);
  }));

/** A store, the program's own connections and some shells on one file, and what the store has answered. */
class Scene {
  readonly answered = new Map<string, string>();
  readonly #connections: DatabaseSync[] = [];
  readonly #shells: Neighbour[] = [];
  readonly #path: string;
  readonly #random: Seeded;
  #store: SqliteStore | undefined;
  #writer: Writer | undefined;
  #serial = 0;

  constructor(path: string, random: Seeded) {
    this.#path = path;
    this.#random = random;
  }

  async reopen(): Promise<void> {
    await this.#store?.close();
    this.#store = await open(this.#path);
    this.#writer = await Writer.of(engineOf(this.#store));
  }

  async write(): Promise<void> {
    const random = this.#random;
    const text = () => JSON.stringify({ n: this.#serial++, text: "x".repeat(random.below(6_000)) });
    const changes = new Map(Array.from({ length: 1 + random.below(20) }, () => [`k/${random.below(60)}`, text()]));
    const turns = Array.from(changes, ([entityId, text]) => turn(entityId, { state: state(text) }));
    assertEquals(await this.#writer!.write(...turns), "stored");
    for (const [entityId, text] of changes) this.answered.set(entityId, text);
  }

  async useStore(): Promise<void> {
    await this.#random.pick([
      () => this.reopen(),
      () => this.reopen(),
      () => this.#store!.compact(),
      // Deno takes a second to start the thread of each of these.
      ...isLong ? [() => this.#store!.backup(`${this.#path}.${this.#serial++}`), () => exportOf(this.#store!)] : [],
    ])();
  }

  /** Opens, reads and perhaps closes a connection. A reader sees at least what was answered before it began. */
  async useNeighbour(): Promise<void> {
    const random = this.#random;
    const latest = "select coalesce(max(text ->> 'n'), -1) as n from state";
    const known = Math.max(-1, ...Array.from(this.answered.values(), (text) => JSON.parse(text).n));
    if (random.below(4) === 0) {
      if (this.#connections.length === 0) this.#connections.push(connect(this.#path));
      assert(Number(random.pick(this.#connections).prepare(latest).get()!["n"]) >= known);
      if (random.below(4) === 0) this.#connections.pop()!.close();
      return;
    }
    const neighbour = (random.below(2) === 0 ? this.#shells.shift() : undefined) ??
      new Neighbour("sqlite3", "-cmd", ".timeout 10000", this.#path);
    this.#shells.push(neighbour);
    const seen = await neighbour.ask(`${latest};`);
    assert(Number(seen) >= known, `A shell saw "${seen}" after ${known} was answered`);
    if (random.below(3) > 0) await this.#shells.pop()!.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const neighbour of this.#shells) await neighbour.end();
    await this.#store?.close();
    for (const connection of this.#connections) connection.close();
  }
}

testWithShell(
  "SqliteStore keeps every acknowledged change while other connections randomly open, read and close its file",
  () =>
    forSeeds(isLong ? 40 : 2, (random) =>
      inFolder(async (folder) => {
        const path = `${folder}/store.db`;
        let answered: Map<string, string>;
        {
          await using scene = new Scene(path, random);
          answered = scene.answered;
          await scene.reopen();
          for (let step = 0; step < 40; step++) {
            if (random.below(8) === 0) await scene.useStore();
            await Promise.all([scene.useNeighbour(), scene.write()]);
          }
        }
        assertEquals(await shell(path, "pragma integrity_check"), "ok");
        const rows = await shell(path, "select json_group_object(stream, '' || text) from state");
        assertEquals(new Map(Object.entries(JSON.parse(rows))), answered);
      })),
);
