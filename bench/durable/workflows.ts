/**
 * Workflows on SQLite beside SQLite itself, which runs the same statements on the thread that asks: steps one after
 * the other, a workflow of 1,000 steps that goes on after a restart, and thousands that wake at the same moment.
 *
 * @module
 */

import { DatabaseSync } from "node:sqlite";
import { ActorSystem, type Clock, type ClockTimer, systemClock } from "@cinema/cinema";
import { Entities, SqliteStore, type Workflow, workflow, type WorkflowCode } from "@cinema/cinema/durable";
import { migrationFrom } from "../../src/store/sqlite/formats.ts";
import {
  CONNECTION_PRAGMAS,
  type Statement,
  STATEMENT_NUMBERS,
  STATEMENTS,
} from "../../src/store/sqlite/statements.ts";
import { type Prepared, prepareRows } from "../../src/store/sqlite/worker/pages.ts";
import { compare, expectHandled, isSmoke, times } from "../support/compare.ts";
import { median } from "../support/median.ts";
import { summarize } from "../support/summary.ts";

const STEPS = times(1_000, 10);
const SLEEPERS = times(10_000, 20);
/** As many turns as Cinema writes in one commit. */
const TURNS_PER_COMMIT = 1_000;
const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];

const Jobs: Workflow<number, number> = workflow<number, number>("job");
const folder = await Deno.makeTempDir();

// ---------------------------------------------------------------------------------------------------------- the floor

const database = new DatabaseSync(`${folder}/raw.db`);
for (const sql of [...migrationFrom(0), "pragma synchronous = full", ...CONNECTION_PRAGMAS]) database.exec(sql);
const statements = STATEMENTS.map((sql) => prepareRows(database, sql));
let [rows, commits, runs] = [0, 0, 0];

function statement(name: Statement): Prepared {
  return statements[STATEMENT_NUMBERS[name]]!;
}

function commit(write: () => void): void {
  database.exec("begin immediate");
  statement("fence").run(1, 0, "", commits++);
  write();
  database.exec("commit");
}

/** Stores that a step has ended, and the next one begins. */
function writeStep(entityId: string, seq: number): void {
  const asked = { kind: "step", name: `step ${seq}`, id: "00000000-0000-4000-8000-000000000000" };
  const entries = [{ settled: { name: `step ${seq - 1}`, value: "1" } }, { asked }];
  statement("putEvent").run(++rows, entityId, seq, 0, "advanced", JSON.stringify({ entries, now: 1.5e12 }), 1.5e12);
}

/** Reads what is stored of a workflow, and returns its events. */
function load(entityId: string): unknown[] {
  for (const name of ["state", "snapshot"] as const) statement(name).all(entityId);
  statement("timers").all(entityId, "", "", STEPS);
  return statement("firstEvents").all(entityId, 0, STEPS).map((row) => JSON.parse(row[5] as string));
}

function writeSleepers(): void {
  for (let n = 0; n < SLEEPERS; n++) {
    const entityId = `job/${runs} ${n}`;
    statement("putState").run(entityId, 0, 0, "{}", "");
    for (const seq of [1, 2]) writeStep(entityId, seq);
    statement("putTimer").run(entityId, "wake", 1 + n, "{}", 0, 0);
  }
}

/** Two turns for each sleeper: it wakes and begins a step; the step ends, and with it the workflow. */
function wakeSleepers(): void {
  const turn = (entityId: string, seq: number, timer: string, next: string, dueAt: number) => {
    writeStep(entityId, seq);
    statement("deleteTimer").run(entityId, timer);
    statement("putTimer").run(entityId, next, dueAt, "{}", 0, 0);
  };
  for (let done = 0; done < SLEEPERS; done += TURNS_PER_COMMIT) {
    const due = statement("dueTimers").all(SLEEPERS, 0, "", "", TURNS_PER_COMMIT).map((row) => row[1] as string);
    commit(() => due.forEach((entityId) => turn(entityId, load(entityId).length + 1, "wake", "resume", 0)));
    commit(() => due.forEach((entityId) => turn(entityId, 4, "resume", "forget", 1.5e12)));
    expectHandled(due.length, Math.min(SLEEPERS, TURNS_PER_COMMIT));
  }
}

// ------------------------------------------------------------------------------------------------------------- Cinema

/** A clock on which days can pass at once. */
class Leaping implements Clock {
  readonly tickMs = systemClock.tickMs;
  #leapt = 0;
  /** All timers, because a store also looks at its clock every few seconds. */
  readonly #timers: Set<{ readonly dueAt: number; readonly fire: () => void }> = new Set();

  now(): number {
    return systemClock.now() + this.#leapt;
  }
  schedule(delayMs: number, callback: () => void): ClockTimer {
    const cancel = () => {
      real?.cancel();
      return this.#timers.delete(timer);
    };
    const timer = { dueAt: this.now() + delayMs, fire: () => void (cancel() && callback()) };
    const real = delayMs < MINUTE_MS ? systemClock.schedule(delayMs, timer.fire) : undefined;
    this.#timers.add(timer);
    return { cancel: () => void cancel() };
  }
  yield(): Promise<void> {
    return systemClock.yield();
  }
  leap(ms: number): void {
    this.#leapt += ms;
    const now = this.now();
    for (const timer of [...this.#timers]) if (timer.dueAt <= now) timer.fire();
  }
}

/** A process with a store of its own, until the next one begins. */
interface Process extends AsyncDisposable {
  readonly system: ActorSystem;
  readonly entities: Entities;
}
let current: Process | undefined;

async function begin(path: string, clock: Clock = systemClock): Promise<Process> {
  await current?.[Symbol.asyncDispose]();
  const system = new ActorSystem({ clock, askTimeout: 30_000 });
  const store = await SqliteStore.open(`${folder}/${path}`);
  const entities = await Entities.open(system, { store });
  const end = async () => {
    await entities.close();
    await store[Symbol.asyncDispose]();
    await system.shutdown();
  };
  return current = { system, entities, [Symbol.asyncDispose]: end };
}

let stepsDone = 0;
function countStep(): number {
  stepsDone++;
  return 1;
}

const counting: WorkflowCode<number, number> = async (count, { step }) => {
  let sum = 0;
  for (let n = 0; n < count; n++) sum += await step(`step ${n}`, countStep);
  return sum;
};

let reached = Promise.withResolvers<void>();
const inOrder: WorkflowCode<number, number> = async (count, ctx) => {
  const sum = await counting(count, ctx);
  await ctx.step("last", () => {
    reached.resolve();
    return new Promise<void>(() => {});
  });
  return sum;
};

compare({
  name: "workflows: the steps of a new one, one after the other (floor: SQLite, the fence and a row a commit)",
  operations: STEPS,
  unit: "steps",
  floor: () => {
    const entityId = `job/${++runs}`;
    for (let n = 1; n <= STEPS; n++) commit(() => writeStep(entityId, n));
    return Promise.resolve();
  },
  // One open file for all runs, as the floor has: a commit takes longer while the log of a new file grows.
  prepare: async () => {
    if (current === undefined) (await begin("steps.db")).entities.host(Jobs, counting);
  },
  cinema: async () => {
    const job = current!.entities.at(Jobs, `${++runs}`);
    stepsDone = 0;
    await job.start(STEPS);
    expectHandled(await job.result(), STEPS);
    // A workflow that had already finished would give the same result without doing a step.
    expectHandled(stepsDone, STEPS);
  },
});

let isPrepared = false;
compare({
  name: `workflows: one of ${STEPS} steps goes on after a restart (floor: SQLite reads its rows, and parses them)`,
  operations: 1,
  unit: "restart",
  floor: () => {
    if (!isPrepared) { for (let seq = 1; seq <= STEPS; seq++) writeStep("long", seq); }
    expectHandled(load("long").length, STEPS);
    return Promise.resolve();
  },
  prepare: async () => {
    if (!isPrepared) {
      reached = Promise.withResolvers();
      const { entities } = await begin("long.db");
      entities.host(Jobs, inOrder);
      await entities.at(Jobs, "long").start(STEPS);
      await reached.promise;
      isPrepared = true;
    }
    reached = Promise.withResolvers();
    await begin("long.db");
  },
  cinema: async () => {
    current!.entities.host(Jobs, inOrder);
    await reached.promise;
  },
});

let woken = 0;
let lastWoken = Promise.withResolvers<string>();
const clock = new Leaping();
const sleeper: WorkflowCode<number, number> = async (ms, { key, sleep, step }) => {
  await sleep(ms);
  return await step("wake", () => {
    if (++woken === SLEEPERS) lastWoken.resolve(key);
    return woken;
  });
};
/** The longest time between two turns of the event loop, in each run. */
const pauses: number[] = [];
compare({
  name: `workflows: ${SLEEPERS} wake at once, and do a step each (floor: SQLite reads and writes their rows)`,
  operations: SLEEPERS,
  unit: "workflows woken",
  floor: () => {
    // The first run only warms up. For the others `prepare` has written the rows.
    if (pauses.length === 0) commit(writeSleepers);
    wakeSleepers();
    return Promise.resolve();
  },
  prepare: async () => {
    runs++;
    commit(writeSleepers);
    const { system, entities } = await begin("sleepers.db", clock);
    entities.host(Jobs, sleeper);
    const all = Array.from({ length: SLEEPERS }, (_, n) => entities.at(Jobs, `${runs} ${n}`).start(DAY_MS));
    await Promise.all(all);
    // Until they have left the memory, as they do in reality.
    while (system.actors.length > 0) {
      clock.leap(3 * MINUTE_MS);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    woken = 0;
    lastWoken = Promise.withResolvers();
  },
  cinema: async () => {
    const { entities } = current!;
    let last = performance.now();
    let longest = 0;
    const timer = setInterval(() => {
      const now = performance.now();
      longest = Math.max(longest, now - last);
      last = now;
    }, 1);
    clock.leap(DAY_MS);
    // Commits keep their order, so all have ended when the last one has.
    await entities.at(Jobs, await lastWoken.promise).result();
    clearInterval(timer);
    pauses.push(longest);
    expectHandled(woken, SLEEPERS);
  },
});

globalThis.addEventListener("unload", () => {
  database.close();
  Deno.removeSync(folder, { recursive: true });
});

summarize(() => {
  if (isSmoke || pauses.length === 0) return;
  const [least, middle] = [Math.min(...pauses), median(pauses)];
  return `workflows: the event loop is held up for ${middle.toFixed(0)} ms at most (best run ${least.toFixed(0)} ms)`;
});
