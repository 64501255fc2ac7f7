/**
 * Measures a backlog: jobs that are all added while none runs, and then drained. This file runs in the load process,
 * and `backlog_worker.ts` in the process of each system.
 *
 * @module
 */

import type { PostgresServer } from "../../.tools/postgres/server.ts";
import type { Running } from "./running.ts";
import { IS_SMOKE } from "./workloads.ts";

const JOBS = IS_SMOKE ? 200 : 20_000;

/** The figures of one round. */
export interface BacklogFigures {
  readonly addedPerSecond: number;
  readonly drainedPerSecond: number;
  /** The CPU time to add and to drain a job, of the system's processes and of PostgreSQL together. */
  readonly cpuUs: number;
  /** The size of a waiting job with its indexes, if it is in PostgreSQL. */
  readonly bytes: number | undefined;
}

/** Measures a system that has just started. Its `postgres`, if it has one, must serve no other program. */
export async function measureBacklog(running: Running, postgres: PostgresServer | undefined): Promise<BacklogFigures> {
  const cpuMs = (): number => running.cpuMs() + (postgres === undefined ? 0 : cpuMsOf(postgres));
  const timed = async (operation: "backlog/add" | "backlog/drain", count: number) => {
    const before = cpuMs();
    const ms = await running.call(operation, "jobs", count) as number;
    // Work that a system has put off counts for its CPU time, too.
    await running.settle();
    return { perSecond: count / ms * 1_000, cpuUs: (cpuMs() - before) / count * 1_000 };
  };
  const round = async (count: number): Promise<BacklogFigures> => {
    await running.call("backlog/stop", "jobs", null);
    const emptyBytes = postgres && await bytesOf(postgres);
    const added = await timed("backlog/add", count);
    const bytes = postgres && (await bytesOf(postgres) - emptyBytes!) / count;
    const drained = await timed("backlog/drain", count);
    const cpuUs = added.cpuUs + drained.cpuUs;
    return { addedPerSecond: added.perSecond, drainedPerSecond: drained.perSecond, cpuUs, bytes };
  };
  await running.ready(() => running.call("backlog/stop", "jobs", null));
  // The first round warms up the code.
  await round(JOBS / 4);
  return await round(JOBS);
}

async function bytesOf(postgres: PostgresServer): Promise<number> {
  await postgres.value("vacuum full analyze");
  return Number(await postgres.value("select sum(pg_total_relation_size(relid)) from pg_stat_user_tables"));
}

/** The CPU time of the postmaster and its children, including those that have ended. */
function cpuMsOf({ folder }: PostgresServer): number {
  const postmaster = parseInt(Deno.readTextFileSync(`${folder}/data/postmaster.pid`));
  let ticks = 0;
  for (const { name } of Deno.readDirSync("/proc")) {
    const fields = /^\d+$/.test(name) ? statOf(name) : [];
    if (Number(name) !== postmaster && fields[1] !== postmaster) continue;
    // These are hundredths of a second in user and in kernel mode, of the process and of its ended children.
    for (const count of fields.slice(11, 15)) ticks += count;
  }
  return ticks * 10;
}

/** The fields of a process's `stat` after its name. A process that has ended has none. */
function statOf(pid: string): number[] {
  try {
    return Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ").at(-1)!.split(" ").map(Number);
  } catch {
    return [];
  }
}
