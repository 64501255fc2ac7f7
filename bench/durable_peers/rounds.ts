/**
 * The load process. It runs one system at a time: first without data, to fill the rooms, and then once in each round,
 * on the data that it has left. `main.ts` starts it.
 *
 * @module
 */

import { strictEqual } from "node:assert";
import { delay } from "@std/async";
import { succeed } from "../../.tools/postgres/binaries.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { measureBacklog } from "./backlog.ts";
import { mixedJobs, requestsBesideJobs, unevenJobs } from "./fleet.ts";
import { optionsOf } from "./options.ts";
import { relayTo } from "./relay.ts";
import { type Figure, report, type Samples } from "./report.ts";
import { Running } from "./running.ts";
import { REDIS_PORT, type System } from "./systems.ts";
import { IS_SMOKE, JOB_LIMITS, Rooms, WORKLOADS } from "./workloads.ts";

const ROUNDS = 3;
/** Unless `--rounds` is given, no further round begins that would end later. */
const BUDGET_MS = 590_000;
/** A system that takes longer for one round is taken to hang. */
const ROUND_MS_MAX = 300_000;
const STARTS_PER_ROUND = IS_SMOKE ? 1 : 3;
const LARGE_ROOM = IS_SMOKE ? 100 : 100_000;
/** PostgreSQL's own defaults, which the tests change for speed. */
const DURABLE = ["fsync=on", "full_page_writes=on", "max_wal_size=1GB"];

type Distance = "near" | "distant";

/** A system with its data. The small rooms warm up the code that loads and changes the large ones. */
interface Contender {
  readonly system: System;
  /** Its processes, with the database near or behind a relay. */
  readonly commands: Readonly<Record<Distance, string[][]>>;
  readonly fleet: string[][] | undefined;
  readonly rooms: { readonly small: Rooms; readonly large: Rooms } | undefined;
  starts: number;
  fleetRounds: number;
}

const { systems, parts, rounds } = optionsOf(Deno.args);
if (systems.some(({ isPeer }) => isPeer) && Deno.networkInterfaces().some(({ name }) => name !== "lo")) {
  throw new Error("Cannot start peers where they can reach a network: use `deno task bench durable-peers`");
}
const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) Deno.addSignalListener(signal, () => interruption.abort());
const samples = new Map<System, Samples>(systems.map((system) => [system, new Map()]));

const root = await Deno.makeTempDir({ prefix: "cinema-peers-" });
try {
  if (await succeed("stat", ["--file-system", "--format=%T", root]) === "tmpfs") {
    throw new Error(`Cannot measure in ${root}: it is in memory, where a flush is free. Set TMPDIR to a disk`);
  }
  const needsPostgres = systems.some(({ isOnPostgres }) => isOnPostgres);
  await using postgres = needsPostgres ? await PostgresServer.start({ settings: DURABLE }) : undefined;
  using relay = postgres && await relayTo(postgres.port);
  using redisRelay = await relayTo(REDIS_PORT);
  const relays = { postgres: relay?.port, redis: redisRelay.port };
  const contenders: Contender[] = [];
  for (const system of systems) contenders.push(await contenderOf(system, postgres, relays));

  await inTurns("set-up", contenders.filter(({ system }) => system.only !== "backlog"), setUp);
  await inTurns("only round", contenders.filter(({ system }) => system.isSlow), measure);
  const others = contenders.filter(({ system }) => !system.isSlow);
  let done = 0;
  while (done < (rounds ?? ROUNDS)) {
    const ms = await inTurns(`round ${++done}`, others.reverse(), measure);
    if (rounds === undefined && performance.now() + ms > BUDGET_MS) break;
  }
  if (IS_SMOKE) console.log("A smoke run: the figures mean nothing\n");
  console.log(report(samples));
  console.log(`Rounds: ${done}, in ${seconds()} s. Load average: ${Deno.loadavg()[1]!.toFixed(1)}.`);
} finally {
  await Deno.remove(root, { recursive: true });
}

async function contenderOf(
  system: System,
  postgres: PostgresServer | undefined,
  relays: { readonly postgres: number | undefined; readonly redis: number },
): Promise<Contender> {
  const name = system.id.replaceAll("-", "_");
  const url = system.isOnPostgres && new URL(name, postgres!.url);
  const place = url?.href ?? `${root}/${name}`;
  if (url !== undefined) url.port = `${relays.postgres}`;
  const commands = { near: system.commands(place), distant: system.commands(url?.href ?? place, relays.redis) };
  await (system.isOnPostgres ? postgres!.value(`create database ${name}`) : Deno.mkdir(place));
  const hasRooms = parts.includes("rooms") && system.only === undefined && !system.lacks?.includes("rooms");
  const rooms = hasRooms ? { small: new Rooms("small", 20, 10), large: new Rooms("large", 5, LARGE_ROOM) } : undefined;
  return { system, commands, fleet: system.fleet?.(place), rooms, starts: 0, fleetRounds: 0 };
}

/** Does the same with each contender that has not failed, and returns the ms that this took. */
async function inTurns(name: string, contenders: readonly Contender[], work: typeof measure): Promise<number> {
  const start = performance.now();
  for (const contender of contenders) {
    const { system } = contender;
    if (samples.get(system) === "failed") continue;
    console.error(`${seconds().padStart(4)} s  ${name}: ${system.title}`);
    try {
      await work(contender);
    } catch (error) {
      interruption.signal.throwIfAborted();
      console.error(`${system.title} has failed:`, error);
      samples.set(system, "failed");
      Deno.exitCode = 1;
    }
    // The next system must not pay for the writes of this one.
    await succeed("sync", ["--file-system", root]);
  }
  return performance.now() - start;
}

/** Starts a system, waits for its first answer, lets `use` work with it, and ends it. */
async function withRunning(
  contender: Contender,
  use?: (running: Running) => Promise<void>,
  distance: Distance = contender.system.only === "distance" ? "distant" : "near",
): Promise<void> {
  const { system, commands } = contender;
  interruption.signal.throwIfAborted();
  const signal = AbortSignal.any([interruption.signal, AbortSignal.timeout(ROUND_MS_MAX)]);
  await using running = new Running(commands[distance], signal);
  try {
    if (contender.starts === 0 && system.register) await running.ready(system.register);
    const starts = ++contender.starts;
    if (system.only === "jobs") await running.ready(() => running.call("job/add", `start-${starts}`, JOB_LIMITS[0]));
    else {
      let total: unknown;
      const ms = await running.ready(async () => total = await running.call("counter/add", "starts", 1));
      strictEqual(total, starts);
      if (starts > 1 && parts.includes("restart") && system.only === undefined) record(system, "restart", ms);
    }
    await use?.(running);
  } catch (error) {
    console.error(running.log);
    throw signal.aborted ? signal.reason : error;
  }
}

function setUp(contender: Contender): Promise<void> {
  return withRunning(contender, async ({ call }) => {
    for (const rooms of Object.values(contender.rooms ?? {})) await rooms.fill(call);
  });
}

async function measure(contender: Contender): Promise<void> {
  const { system, fleet } = contender;
  const { only } = system;
  if (only === undefined || (only !== "backlog" && parts.includes(only))) await measureAlone(contender);
  if (system.backlog !== undefined && parts.includes("backlog")) await measureOnEmptyStore(system, system.backlog);
  if (fleet !== undefined) await measureFleet(system, fleet, ++contender.fleetRounds);
}

/** Each backlog has a server of its own, whose CPU time and size are then those of this system and round alone. */
async function measureOnEmptyStore(system: System, commandsFor: System["commands"]): Promise<void> {
  const signal = AbortSignal.any([interruption.signal, AbortSignal.timeout(ROUND_MS_MAX)]);
  await using postgres = system.isOnPostgres && await PostgresServer.start({ settings: DURABLE });
  await using running = new Running(commandsFor(postgres?.url ?? await Deno.makeTempDir({ dir: root })), signal);
  try {
    const { addedPerSecond, drainedPerSecond, cpuUs, bytes } = await measureBacklog(running, postgres);
    record(system, "backlog added", addedPerSecond);
    record(system, "backlog drained", drainedPerSecond);
    record(system, "backlog cpu", cpuUs);
    if (bytes !== undefined) record(system, "backlog bytes", bytes);
  } catch (error) {
    console.error(running.log);
    throw signal.aborted ? signal.reason : error;
  }
}

async function measureAlone(contender: Contender): Promise<void> {
  const { system, rooms } = contender;
  // The peers take long to start and to stop, and beside that their noise is small.
  if (parts.includes("restart") && !system.isPeer && system.only === undefined) {
    for (let n = 1; n < STARTS_PER_ROUND; n++) await withRunning(contender);
  }
  await withRunning(contender, async (running) => {
    await rest(running);
    if (system.only !== undefined) return await measureInProcess(contender, running);
    const hasMemory = parts.includes("memory");
    if (hasMemory) record(system, "rest", running.megabytes().now);

    for (const [one, part] of [["change", "changes"], ["workflow", "workflows"]] as const) {
      if (!(hasMemory || parts.includes(part)) || system.lacks?.some((lack) => lack === part)) continue;
      for (const name of [one, part]) {
        const id = `${name}-${contender.starts}`;
        record(system, name, await WORKLOADS[name](running.call, id));
        if (system.lacks?.includes("in process")) continue;
        record(system, `${name} in process`, await running.call("local/run", `${id}-local`, name) as number);
      }
    }
    if (hasMemory) record(system, "peak", running.megabytes().peak);

    if (rooms === undefined) return;
    await running.settle();
    await rooms.small.measure(running.call);
    const { coldMs, warmMs } = await rooms.large.measure(running.call);
    record(system, "cold room", ...coldMs);
    record(system, "warm room", warmMs);
  });
  if (system.only !== "jobs") return;
  await withRunning(contender, async (running) => {
    await rest(running);
    record(system, "slow jobs", await runInProcess(contender, running, "slow jobs"));
  }, "distant");
}

async function measureFleet(system: System, commands: string[][], round: number): Promise<void> {
  const signal = AbortSignal.any([interruption.signal, AbortSignal.timeout(ROUND_MS_MAX)]);
  const options = { commands, round, signal };
  if (parts.includes("waits")) {
    const waits = await mixedJobs(options);
    record(system, "mixed jobs", waits.medianMs);
    record(system, "longest wait", waits.longestMs);
    record(system, "mean wait", waits.meanMs);
  }
  if (parts.includes("sizes")) record(system, "uneven jobs", await unevenJobs(options));
  if (!parts.includes("requests") && !parts.includes("jobs")) return;
  const { medianMs, longestMs } = await requestsBesideJobs(options);
  record(system, "busy request", medianMs);
  record(system, "longest request", longestMs);
}

/** Cinema on PostgreSQL takes its shards a second after the start. */
async function rest(running: Running): Promise<void> {
  await delay(1_100);
  await running.settle();
}

function runInProcess({ starts }: Contender, { call }: Running, name: keyof typeof WORKLOADS): Promise<number> {
  return call("local/run", `${name.replace(" ", "-")}-${starts}`, name) as Promise<number>;
}

/** Jobs run in their system's process. Beside a distant database, this process must be free to be the relay. */
async function measureInProcess(contender: Contender, running: Running): Promise<void> {
  const { system } = contender;
  const run = (name: keyof typeof WORKLOADS) => runInProcess(contender, running, name);
  if (system.only === "jobs") {
    for (const name of ["50 jobs", "5 jobs", "idle job"] as const) record(system, name, await run(name));
    if (system.hasTenants) record(system, "tenant jobs", await run("tenant jobs"));
  } else {
    for (const name of ["change", "workflow", "workflows"] as const) record(system, `distant ${name}`, await run(name));
  }
}

function record(system: System, figure: Figure, ...values: number[]): void {
  const own = samples.get(system)!;
  if (own !== "failed") own.set(figure, [...own.get(figure) ?? [], ...values]);
}

function seconds(): string {
  return (performance.now() / 1_000).toFixed(0);
}
