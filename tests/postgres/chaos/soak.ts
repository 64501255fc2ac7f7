/**
 * A test in the manner of Jepsen. Clients use registers, counters and accounts on four processes, while processes are
 * killed and stopped, connections are cut and the replica of PostgreSQL is promoted. Then the history is checked for
 * linearizability, and tells, timers and projected events are accounted for. The database is 25 ms away, and behind
 * PgBouncer for two of the nodes. The nodes use both of its clients, and their wall clocks are hours apart.
 * Registers and accounts have both synchronous and async handlers.
 *
 *     deno task soak cluster [minutes] [seed] [--async] [--only=text] [--no-fence]
 *
 * It exits with 1 where it finds an anomaly. With `--async` the replica lags, and only the commits that it lacks may be
 * lost. `--only` keeps the faults with that text in their name. `--no-fence` tests the checker: the database then takes
 * commits from nodes that have lost their shard, and anomalies are expected.
 *
 * @module
 */

import { PostgresStore } from "@cinema/cinema/durable";
import { delay } from "@std/async";
import { SeededRandom } from "../../../src/testing/spi.ts";
import { CLIENTS } from "../clients.ts";
import { hasPgBouncer } from "../pgbouncer.ts";
import { Database } from "./database.ts";
import { type Host, partition } from "./host.ts";
import { tally, Trial, verdict } from "./trial.ts";

/** A fault lasts up to this long, so that some end before the lease of 10 s does, and some after. */
const FAULT_MS = 18_000;

/** How far an asynchronous replica is behind when it is promoted. */
const LAG_MS = 1_500;

/** The condition under which a commit writes. */
const FENCE = " and s.epoch = r.epoch and s.claim = r.claim and s.position = r.position";

const flags = Deno.args.filter((arg) => arg.startsWith("--"));
const isFenced = !flags.includes("--no-fence");
const isSynchronous = !flags.includes("--async");
const only = flags.find((flag) => flag.startsWith("--only="))?.slice("--only=".length) ?? "";
const [minutes = 20, seed = Date.now() % 100_000] = Deno.args.filter((arg) => !flags.includes(arg)).map(Number);
if (!(minutes > 0 && Number.isInteger(seed)) || !flags.every((flag) => /^--(no-fence$|async$|only=)/.test(flag))) {
  throw new RangeError("Usage: deno task soak cluster [minutes] [seed] [--async] [--only=text] [--no-fence]");
}

/** Each fault is given the hosts in a random order. */
const FAULTS: Record<string, (hosts: [Host, Host, ...Host[]], database: Database) => unknown> = {
  "kill": ([a]) => a.kill(),
  "kill two": ([a, b]) => Promise.all([a.kill(), b.kill()]),
  "shut down": ([a]) => a.shutDown(),
  "stop": ([a]) => a.stop(),
  "stop one, kill another": ([a, b]) => {
    a.stop();
    return b.kill();
  },
  "split in halves": ([a, b, ...rest]) => partition([a, b], rest),
  "cut one link": ([a, b]) => partition([a], [b]),
  "isolate": ([a, ...rest]) => {
    partition([a], rest);
    a.toStore.set("stall");
  },
  "close the port of a living node": ([a, ...rest]) => {
    a.fromPeers.refuse();
    for (const other of rest) other.fromPeers.set("cut", a.id);
  },
  "hold statements": ([a]) => a.toStore.set("stall"),
  "hold answers of the store": ([a]) => a.toStore.set({ there: "pass", back: "stall" }),
  "reset connections to the store": ([a]) => a.toStore.set("cut"),
  "crash PostgreSQL": (_, database) => database.crash(),
  "crash PostgreSQL and promote its replica": (_, database) => database.failOver(LAG_MS),
  "kill one and promote the replica": ([a], database) => Promise.all([a.kill(), database.failOver(LAG_MS)]),
  // Without a synchronous replica, nothing would keep the former primary from committing.
  ...isSynchronous && { "promote beside the running primary": (_, database) => database.promote() },
};

/** Causes one fault after the other until the time is over. */
async function causeFaults(trial: Trial, database: Database): Promise<void> {
  const random = new SeededRandom(seed);
  const shuffled = <T>(items: readonly T[]): T[] =>
    items.map((item) => ({ item, at: random.next() })).sort((a, b) => a.at - b.at).map(({ item }) => item);
  const names = Object.keys(FAULTS).filter((name) => name.includes(only));
  if (names.length === 0) throw new RangeError(`No fault has "${only}" in its name`);
  const caused: string[] = [];
  const end = performance.now() + minutes * 60_000;
  for (let round: string[] = []; performance.now() < end;) {
    await delay(1_000 + random.next() * 8_000);
    if (round.length === 0) round = shuffled(names);
    const name = round.pop()!;
    const [a, b, ...rest] = shuffled(trial.hosts);
    const lastsMs = random.next() * FAULT_MS;
    console.log(`${Math.round(performance.now())} ms: ${name} (${a!.id}, ${b!.id}), for ${Math.round(lastsMs)} ms`);
    caused.push(name);
    await FAULTS[name]!([a!, b!, ...rest], database);
    await delay(lastsMs);
    for (const host of trial.hosts) host.heal();
    await database.heal();
    await trial.startAll();
  }
  console.log(`${caused.length} faults (${tally(caused)})`);
}

async function main(): Promise<number> {
  if (!hasPgBouncer) throw new Error("Cannot find pgbouncer: install it");
  const replica = isSynchronous ? "a synchronous replica" : "an asynchronous replica";
  console.log(`${minutes} minutes, seed ${seed}, ${replica}, ${isFenced ? "with" : "without"} the fence`);
  const script = PostgresStore.script({ shards: 16 });
  if (!script.includes(FENCE)) throw new Error("Cannot find the fence in the script of the tables");
  await using database = await Database.start(isFenced ? script : script.replaceAll(FENCE, ""), { isSynchronous });
  await using trial = new Trial();
  for (const [at, hours] of [-5, 0, 3, 30].entries()) {
    const isPooled = at >= 2;
    trial.add({
      id: `node-${at + 1}`,
      client: Object.keys(CLIENTS)[at % 2]!,
      skewMs: hours * 3_600_000,
      hasRows: true,
      database: isPooled ? database.pooledUrl : database.url,
      isPooled,
    });
  }
  await trial.startAll();
  const history = await trial.load(seed + 1, causeFaults(trial, database));
  return verdict(await trial.audit(history, database.gaps));
}

Deno.exit(await main());
