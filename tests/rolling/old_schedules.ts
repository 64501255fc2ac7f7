/**
 * The code of `0c5005b8` starts no run of a schedule with an interval, and keeps its timer unless the schedule is
 * paused or deleted. This is a part of `deno task test:slow rolling`, and runs itself in that commit, in virtual time.
 *
 * @module
 */

import { assertEquals } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, SqliteStore, workflow } from "@cinema/cinema/durable";
import { ManualClock } from "@cinema/cinema/testing";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const PROGRAM = "tests/rolling/old_schedules.ts";
const MINUTE = 60_000;
const NAMES = ["deleted", "kept", "paused"];
const Readings = workflow<void, void>("reading");

/** Opens the store at this time. `runs` gets the schedule's name and the scheduled minute of each run. */
async function open(path: string, now: number) {
  const stack = new AsyncDisposableStack();
  const clock = new ManualClock(now);
  const system = stack.use(new ActorSystem({ clock, onUnobservedFailure: () => {} }));
  const store = stack.use(await SqliteStore.open(path));
  const entities = stack.use(await Entities.open(system, { store }));
  const runs: string[] = [];
  entities.host(Readings, async (_, { key, step }) => {
    const [name, time] = key.split("@");
    await step("read", () => void runs.push(`${name} ${Date.parse(time!) / MINUTE}`));
  });
  return Object.assign(stack, { clock, store, runs, schedule: (name: string) => entities.schedule(Readings, name) });
}

/** The names of the schedules that have a stored timer. */
async function withTimers(store: SqliteStore): Promise<string[]> {
  const timers = (await new Response(store.export()).text()).split("\n").filter((line) => line.includes("tickRule"));
  return NAMES.filter((name) => timers.some((timer) => timer.includes(`reading/${name}`)));
}

/** Owns the store for 25 minutes, and prints what has happened. */
async function rollBack(path: string): Promise<void> {
  const old = await open(path, 0);
  await old.clock.advance(15 * MINUTE);
  const overdue = await withTimers(old.store);
  await old.schedule("paused").pause();
  await old.schedule("deleted").delete();
  await old.clock.advance(10 * MINUTE);
  const left = await withTimers(old.store);
  await old.disposeAsync();
  console.log(JSON.stringify({ runs: old.runs, overdue, left }));
}

async function check(): Promise<void> {
  await using release = await releaseOf("0c5005b8", PROGRAM);
  const path = `${release.folder}/store.db`;
  {
    await using first = await open(path, 0);
    for (const name of NAMES) await first.schedule(name).set({ every: 10 * MINUTE, missed: "all" });
  }

  await using old = new ReleasedProcess({ cwd: release.folder, program: PROGRAM }, path);
  assertEquals(JSON.parse(await old.read()), { runs: [], overdue: NAMES, left: ["kept"] });
  await old.status;

  await using upgraded = await open(path, 25 * MINUTE);
  await upgraded.clock.advance(10 * MINUTE);
  assertEquals(upgraded.runs.splice(0), ["kept 10", "kept 20", "kept 30"]);
  // The old `pause` has left an overdue time in the plan, which must be neither shown nor caught up.
  const paused = upgraded.schedule("paused");
  assertEquals((await paused.status())!.next, undefined);
  await paused.set({ every: 20 * MINUTE, missed: "all" });
  await paused.resume();
  await upgraded.clock.advance(10 * MINUTE);
  assertEquals(upgraded.runs.sort(), ["kept 40", "paused 40"]);
  console.log("ok: 0c5005b8 starts no run of an interval, which continues after the upgrade");
}

await (Deno.args.length > 0 ? rollBack(Deno.args[0]!) : check());
Deno.exit();
