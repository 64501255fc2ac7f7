/**
 * What 10,000 followed actors cost while nothing happens: in one process on SQLite, and in two on PostgreSQL, of which
 * one owns the actors and the other follows them. Each process is measured without followers, and then with them.
 * It is `deno task bench following`.
 *
 * @module
 */

import { delay } from "@std/async";
import postgres from "postgres";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore, SqliteStore } from "@cinema/cinema/durable";
import { Log, Room, Rooms, say } from "../../tests/src/durable/feed/rooms.ts";
import { toLines } from "../../tests/support/to_lines.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { median } from "../support/median.ts";

const KEYS = Array.from({ length: 10_000 }, (_, n) => `room-${n}`);

/** Two renewals. */
const WINDOW_MS = 10_000;
const ROUNDS = 3;

/** The share of a core that this process uses for a while, in percent. */
async function load(): Promise<number> {
  const [start, startedAt] = [process.cpuUsage(), performance.now()];
  await delay(WINDOW_MS);
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 10 / (performance.now() - startedAt);
}

/** Does what each line of the input says, and answers with a line. */
async function serve(role: string, place: string, seeds: readonly string[]): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const system = stack.use(new ActorSystem());
  const node = role === "alone" ? undefined : stack.use(new ClusterNode(role, "127.0.0.1:0"));
  await node?.join(seeds);
  const sql = node && stack.adopt(postgres(place, { onnotice: () => {} }), (sql) => sql.end());
  const store = stack.use(sql === undefined ? await SqliteStore.open(place) : await PostgresStore.open(sql));
  const entities = stack.use(await Entities.open(system, { store, node }));
  if (role !== "follower") {
    entities.host(Rooms, () => new Room(new Log()), { idleTimeout: 1_000 });
    for (let at = 0; at < KEYS.length; at += 500) {
      await Promise.all(KEYS.slice(at, at + 500).map((key) => say(entities, key, "hello")));
    }
  }
  console.log(node?.addr ?? "");
  for await (const command of toLines(Deno.stdin.readable)) {
    if (command === "follow" && role !== "owner") {
      const readers = KEYS.map((key) => entities.follow(Rooms, key, Log).getReader());
      await Promise.all(readers.map((reader) => reader.read()));
    }
    if (command === "collect") (globalThis as { gc?: () => void }).gc!();
    console.log(command === "measure" ? await load() : "");
  }
}

/** Starts a process, and returns its first line and a function that gives it a command. */
async function start(stack: AsyncDisposableStack, ...args: string[]) {
  const flags = ["run", "--quiet", "--allow-all", "--v8-flags=--expose-gc", "--config", "tests/postgres/deno.json"];
  const command = [...flags, import.meta.filename!, ...args];
  const child = new Deno.Command(Deno.execPath(), { args: command, stdin: "piped", stdout: "piped" }).spawn();
  const [input, lines] = [child.stdin.getWriter(), toLines(child.stdout)[Symbol.asyncIterator]()];
  stack.defer(async () => void await Promise.all([input.close(), child.status]));
  const ask = async (command: string): Promise<string> => {
    await input.write(new TextEncoder().encode(`${command}\n`));
    return (await lines.next()).value!;
  };
  return { addr: (await lines.next()).value!, ask };
}

async function main(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  const { url } = stack.use(await PostgresServer.start());
  const [alone, owner] = await Promise.all([start(stack, "alone", `${folder}/rooms.db`), start(stack, "owner", url)]);
  const processes = { "one process": alone, owner, "follower": await start(stack, "follower", url, owner.addr) };
  const all = (command: string) => Promise.all(Object.values(processes).map(({ ask }) => ask(command)));
  const measure = async (): Promise<string[]> => {
    // The garbage of the set-up is not a cost of being idle.
    await delay(2_000);
    await all("collect");
    const loads: string[][] = [];
    for (let round = 0; round < ROUNDS; round++) loads.push(await all("measure"));
    return loads[0]!.map((_, at) => median(loads.map((row) => +row[at]!)).toFixed(2));
  };
  const without = await measure();
  await all("follow");
  const followed = await measure();
  for (const [at, name] of Object.keys(processes).entries()) {
    console.log(`${name}: ${followed[at]} % of a core with followers, ${without[at]} % without`);
  }
}

const [role, place = "", ...seeds] = Deno.args;
await (role === undefined ? main() : serve(role, place, seeds));
