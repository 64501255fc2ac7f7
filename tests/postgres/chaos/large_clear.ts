/**
 * A process is killed again and again, each time later, while it clears a large collection and removes its rows. On
 * SQLite and on PostgreSQL, the next one must find all old rows or only the new ones. It is a part of
 * `deno task test:slow large-rows`.
 *
 * @module
 */

import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem, type Message } from "@cinema/cinema";
import { Collection, DurableActor, Entities, entity } from "@cinema/cinema/durable";
import { itemsIn } from "../../src/durable/sqlite_file.ts";
import { inFolder } from "../../support/folder.ts";
import { toLines } from "../../support/to_lines.ts";
import { postgresJs } from "../clients.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { openStore } from "../../rolling/released.ts";

const OLD_ROWS = 300_000;
const NEW_ROWS = 2_000;
const ROWS_PER_TURN = 20_000;

/** What a process finds: the count in the state, the size, and the first and the last row. */
const BEFORE = `${OLD_ROWS} ${OLD_ROWS} 0,old ${OLD_ROWS - 1},old`;
const AFTER = `${NEW_ROWS} ${NEW_ROWS} 0,new ${NEW_ROWS - 1},new`;

interface Call extends Message<string> {
  readonly type: "fill" | "replace" | "describe";
}
const Logs = entity<Call>("log");

class Log extends DurableActor<Call, { count: number }> {
  readonly lines = new Collection<number, string>(this, "lines");

  fill(): string {
    for (let n = 0; n < ROWS_PER_TURN; n++) this.lines.set(this.state.count++, "old");
    return "";
  }
  replace(): string {
    this.lines.clear();
    for (this.state.count = 0; this.state.count < NEW_ROWS;) this.lines.set(this.state.count++, "new");
    return "replaced";
  }
  describe(): string {
    const ends = [false, true].map((reverse) => this.lines.range({ limit: 1, reverse }));
    return [this.state.count, this.lines.size, ...ends].join(" ");
  }
}

/** One life of the process. The first one fills the collection. */
async function live(place: string): Promise<void> {
  await using system = new ActorSystem();
  await using store = await openStore(place);
  await using entities = await Entities.open(system, { store });
  entities.host(Logs, () => new Log({ count: 0 }));
  const call = (type: Call["type"]) => entities.at(Logs, "a").send({ type }, { timeout: 60_000 });
  if ((await call("describe")).startsWith("0 ")) {
    for (let n = 0; n < OLD_ROWS; n += ROWS_PER_TURN) await call("fill");
  }
  const found = await call("describe");
  console.log(found);
  if (found === BEFORE) console.log(await call("replace"));
  await store.compact();
  console.log("done");
}

/** Kills a process so many ms after its first line, and returns what it has printed. */
async function linesUntilKill(place: string, ms: number): Promise<string[]> {
  const args = ["run", "--quiet", "--allow-all", "--config", "tests/postgres/deno.json", import.meta.url, place];
  const child = new Deno.Command(Deno.execPath(), { args, stdout: "piped" }).spawn();
  const lines: string[] = [];
  for await (const line of toLines(child.stdout)) {
    if (lines.push(line) > 1) continue;
    await delay(ms);
    child.kill("SIGKILL");
  }
  assertEquals((await child.status).signal, "SIGKILL");
  return lines;
}

async function check(name: string, place: string, countRows: () => number | Promise<number>): Promise<void> {
  const counts: number[] = [];
  let isReplaced = false;
  let isDone = false;
  for (let ms = 0; !isDone; ms = 2 * ms + 1) {
    assert(ms < 60_000, "The old rows are never removed");
    const lines = await linesUntilKill(place, ms);
    assert(lines[0] === AFTER || (lines[0] === BEFORE && !isReplaced), `Found ${lines[0]}`);
    isReplaced = lines[0] === AFTER || lines.includes("replaced");
    isDone = lines.includes("done");
    counts.push(await countRows());
  }
  assertEquals([(await linesUntilKill(place, 0))[0], counts.at(-1)], [AFTER, NEW_ROWS]);
  assert(counts.some((count) => count > NEW_ROWS && count < OLD_ROWS), `No kill has met the removal: ${counts}`);
  console.log(`ok: ${name} keeps a collection whole through kills, which left ${counts.join(", ")} rows in the store`);
}

if (Deno.args[0] !== undefined) {
  await live(Deno.args[0]);
  // It stays until it is killed.
  await delay(120_000);
} else {
  await inFolder((folder) => check("SQLite", `${folder}/store.db`, () => itemsIn(`${folder}/store.db`)));
  await using server = await PostgresServer.start();
  await using client = postgresJs(server.url);
  await check("PostgreSQL", server.url, async () => {
    const [row] = await client.run("select count(*) from cinema.item") as { count: string }[];
    return Number(row!.count);
  });
}
Deno.exit();
