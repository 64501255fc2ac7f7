/**
 * What 10,000 followed actors cost while nothing happens: in one process on SQLite, and in two on PostgreSQL, of which
 * one owns the actors and the other follows them. Each process is measured without followers and with them, in turns.
 * It is `deno task bench:following`.
 *
 * @module
 */

import { delay } from "@std/async";
import postgres from "postgres";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore, SqliteStore } from "@cinema/cinema/durable";
import { hostRooms, Log, Rooms, say } from "../src/durable/feed/rooms.ts";
import { toLines } from "../support/to_lines.ts";
import { PostgresServer } from "./server.ts";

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
    hostRooms(entities);
    for (let at = 0; at < KEYS.length; at += 500) {
      await Promise.all(KEYS.slice(at, at + 500).map((key) => say(entities, key, "hello")));
    }
  }
  console.log(node?.addr ?? "");
  let readers: ReadableStreamDefaultReader[] = [];
  for await (const command of toLines(Deno.stdin.readable)) {
    if (command === "follow" && role !== "owner") {
      readers = KEYS.map((key) => entities.follow(Rooms, key, Log).getReader());
      await Promise.all(readers.map((reader) => reader.read()));
    }
    if (command === "stop") await Promise.all(readers.splice(0).map((reader) => reader.cancel()));
    if (command === "collect") (globalThis as { gc?: () => void }).gc!();
    console.log(command === "measure" ? await load() : "");
  }
}

/** Starts a process, and returns its first line and a function that gives it a command. */
async function start(stack: AsyncDisposableStack, ...args: string[]) {
  const flags = ["run", "--quiet", "--allow-all", "--v8-flags=--expose-gc", "--config", "tests/postgres/deno.json"];
  const options = { args: [...flags, import.meta.filename!, ...args], stdin: "piped", stdout: "piped" } as const;
  const child = new Deno.Command(Deno.execPath(), { ...options, args: [...options.args] }).spawn();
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
  const loads = { stop: [] as string[][], follow: [] as string[][] };
  for (let round = 0; round < ROUNDS; round++) {
    for (const side of ["stop", "follow"] as const) {
      await all(side);
      await delay(500);
      // The garbage of subscribing is no cost of being idle.
      await all("collect");
      loads[side].push(await all("measure"));
    }
  }
  const median = (rounds: string[][], at: number) => rounds.map((row) => +row[at]!).sort((a, b) => a - b)[ROUNDS >> 1]!;
  for (const [at, name] of Object.keys(processes).entries()) {
    const [without, followed] = [median(loads.stop, at), median(loads.follow, at)];
    console.log(`${name}: ${followed.toFixed(2)} % of a core with followers, ${without.toFixed(2)} % without`);
  }
}

const [role, place = "", ...seeds] = Deno.args;
await (role === undefined ? main() : serve(role, place, seeds));
