/**
 * Durable actors on SQLite beside SQLite itself, which does the same with the same statements on the thread that asks:
 * changes one after the other, a hundred at a time to one actor and to a hundred, and 10,000 events that are read
 * again. Reads are beside those of an ordinary actor, and async handlers beside synchronous ones.
 *
 * @module
 */

import { DatabaseSync, type SQLInputValue } from "node:sqlite";
import { Actor, ActorSystem, type Message } from "@cinema/cinema";
import { DurableActor, Entities, entity, SqliteStore } from "@cinema/cinema/durable";
import {
  CONNECTION_PRAGMAS,
  type Statement,
  STATEMENT_NUMBERS,
  STATEMENTS,
} from "../../src/store/sqlite/statements.ts";
import { compare, expectHandled, isSmoke, times } from "../support/compare.ts";
import { summarize } from "../support/summary.ts";

const SINGLE = times(200, 20);
const BATCHED = times(5_000, 200);
const READ = times(50_000, 100);
const RECOVERED = times(10_000, 200);
const LOADED = times(10_000, 100);
const NOTE = "x".repeat(120);
const LARGE = "x".repeat(1_000);

interface Add extends Message<number> {
  readonly type: "add";
}
interface Read extends Message<number> {
  readonly type: "read";
}
type CounterMessage = Add | Read;
const Plain = entity<CounterMessage>("plain");
const Large = entity<CounterMessage>("large");
class PlainCounter extends DurableActor<CounterMessage, { total: number; note: string }> {
  add(): number {
    return ++this.state.total;
  }
  read(): number {
    return this.state.total;
  }
}
const Waiting = entity<CounterMessage>("waiting");
class WaitingCounter extends DurableActor<CounterMessage, { total: number; note: string }> {
  async add(): Promise<number> {
    await undefined;
    return ++this.state.total;
  }
  read(): number {
    return this.state.total;
  }
}
class Total {
  total = 0;
  added(_: { note: string }): void {
    this.total++;
  }
}
const Kept = entity<CounterMessage>("kept");
class KeptCounter extends DurableActor<CounterMessage, Total> {
  add(): number {
    this.persist({ type: "added", note: NOTE });
    return this.state.total;
  }
  read(): number {
    return this.state.total;
  }
}
class Ordinary extends Actor<Read> {
  readonly #state = { total: 0, note: LARGE };
  read(): number {
    return this.#state.total;
  }
}

/** An actor with many events and no snapshot, as a store exports it. */
function* linesOfHistory(): Generator<string> {
  yield '{"format":"cinema-durable","version":1}\n';
  const about = '{"kind":"kept","key":"history"';
  yield `${about},"state":{"total":0},"seq":0,"version":0}\n`;
  for (let seq = 1; seq <= RECOVERED; seq++) {
    yield `${about},"event":"added","seq":${seq},"at":0,"version":0,"data":{"note":"${NOTE}"}}\n`;
  }
  yield '{"end":true}\n';
}

// Both sides use one file each for all runs: to make it is no part of what is measured.
const folder = await Deno.makeTempDir();
for (const name of ["store", "raw"]) {
  await using made = await SqliteStore.open(`${folder}/${name}.db`);
  await made.import(new Blob([...linesOfHistory()]).stream());
}
const system = new ActorSystem();
const store = await SqliteStore.open(`${folder}/store.db`);
let entities: Entities;
await begin();

/** As a process that starts: nothing is in memory. */
async function begin(): Promise<void> {
  await entities?.close();
  entities = await Entities.open(system, { store });
  entities.host(Plain, () => new PlainCounter({ total: 0, note: NOTE }));
  entities.host(Waiting, () => new WaitingCounter({ total: 0, note: NOTE }));
  entities.host(Large, () => new PlainCounter({ total: 0, note: LARGE }));
  entities.host(Kept, () => new KeptCounter(new Total()));
}

const database = new DatabaseSync(`${folder}/raw.db`);
for (const sql of ["pragma synchronous = full", ...CONNECTION_PRAGMAS]) database.exec(sql);
const [epoch, claim, before] = Object.values(database.prepare("select epoch, claim, position from shard").get()!);
const statements = STATEMENTS.map((sql) => database.prepare(sql));
globalThis.addEventListener("unload", () => {
  database.close();
  Deno.removeSync(folder, { recursive: true });
});
let written = Number(before);

function run(name: Statement, ...parameters: SQLInputValue[]): void {
  statements[STATEMENT_NUMBERS[name]]!.run(...parameters);
}

/** Writes rows as SQLite does it by itself, so many in a commit. */
function writeRaw(isEvent: boolean, rows: number, each: number): Promise<void> {
  for (let left = rows; left > 0; left -= each) {
    database.exec("begin immediate");
    run("fence", each, epoch!, claim!, written);
    for (let i = 0; i < each; i++) {
      written++;
      const text = JSON.stringify(isEvent ? { note: NOTE } : { total: written, note: NOTE });
      if (isEvent) run("putEvent", written * 1_024, `kept/${i}`, written, 0, "added", text, 0);
      else run("putState", `plain/${i}`, 0, 0, text, "");
    }
    database.exec("commit");
  }
  return Promise.resolve();
}

/** Lets so many clients change so many actors, each one thing after the other. */
async function change(kind: typeof Plain, clients: number, actors: number, changes: number): Promise<void> {
  await Promise.all(Array.from({ length: clients }, async (_, i) => {
    const ref = entities.at(kind, `${clients} ${i % actors}`);
    const before = await ref.send({ type: "add" });
    let total = before;
    for (let n = 1; n < changes / clients; n++) total = await ref.send({ type: "add" });
    if (clients === actors) expectHandled(total - before + 1, changes / clients);
  }));
}

compare({
  name: "durable: one change after the other (floor: SQLite, a row a commit)",
  operations: SINGLE,
  unit: "single changes",
  floor: () => writeRaw(false, SINGLE, 1),
  cinema: () => change(Plain, 1, 1, SINGLE),
});

for (const [kind, isEvent] of [[Plain, false], [Kept, true]] as const) {
  for (const actors of [1, 100]) {
    compare({
      name: `durable: 100 changes at a time, ${actors} ${kind.name} (floor: SQLite, 100 rows a commit)`,
      operations: BATCHED,
      unit: `${isEvent ? "events" : "states"} to ${actors}`,
      floor: () => writeRaw(isEvent, BATCHED, 100),
      cinema: () => change(kind, 100, actors, BATCHED),
    });
  }
}

for (const actors of [1, 64]) {
  const operations = 64 * times(actors === 1 ? 4 : 50, 2);
  compare({
    name: `durable: 64 async changes at a time, ${actors} waiting (floor: the same with synchronous handlers)`,
    operations,
    unit: `async to ${actors}`,
    runs: 31,
    floor: () => change(Plain, 64, actors, operations),
    cinema: () => change(Waiting, 64, actors, operations),
  });
}

compare({
  name: "durable: recover an actor, for each event (floor: SQLite, read and parsed)",
  operations: RECOVERED,
  unit: "events recovered",
  prepare: begin,
  floor: () => {
    const rows = database.prepare("select * from event where stream = 'kept/history' order by seq").all();
    const events = rows.map((row) => ({ ...row, data: JSON.parse(row["text"] as string) }));
    expectHandled(events.length, RECOVERED);
    return Promise.resolve();
  },
  cinema: async () => expectHandled(await entities.at(Kept, "history").send({ type: "read" }), RECOVERED),
});

compare({
  name: "durable: reads with 1 KB of state (floor: an ordinary actor)",
  operations: READ,
  unit: "reads",
  floor: async () => {
    const addr = system.spawn(() => new Ordinary());
    for (let i = 0; i < READ; i++) await addr.send({ type: "read" });
    await system.stop(addr);
  },
  cinema: async () => {
    const counter = entities.at(Large, "a");
    for (let i = 0; i < READ; i++) await counter.send({ type: "read" });
  },
});

const { gc } = globalThis as { gc?: () => void };

/** The heap after actors have come to rest and garbage is gone. */
async function heapUsed(): Promise<number> {
  await new Promise((resolve) => setTimeout(resolve, 300));
  gc?.();
  return Deno.memoryUsage().heapUsed;
}

let isMeasured = false;
Deno.bench({ name: `${LOADED} loaded actors`, n: 1, warmup: 0 }, async () => {
  if (isMeasured) return;
  isMeasured = true;
  await begin();
  const before = await heapUsed();
  for (let i = 0; i < LOADED; i += 100) {
    const asked = Array.from({ length: 100 }, (_, at) => entities.at(Kept, `${i + at}`).send({ type: "add" }));
    expectHandled((await Promise.all(asked)).length, 100);
  }
  const bytes = (await heapUsed() - before) / LOADED;
  if (!isSmoke && gc !== undefined) summarize(() => `durable: ${bytes.toFixed(0)} bytes a loaded actor with its state`);
});
