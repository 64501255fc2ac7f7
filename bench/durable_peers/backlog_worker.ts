/**
 * The part of a backlog that runs in the process of a system, on Deno or Node.js. It times the system's calls, and
 * checks that each job runs once, and only in the drain.
 *
 * @module
 */

import { strictEqual } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { serve } from "./serve.ts";

/** How many jobs run at a time. */
export const BACKLOG_SLOTS = 50;

const JOBS_PER_CALL = 500;

/** What a system implements for a backlog. */
export interface BacklogQueue {
  /** Keeps jobs from running. */
  stop(): Promise<unknown>;
  /** Stores jobs that call {@linkcode runBacklogJob}, in the fastest way that the system documents. */
  add(keys: readonly string[]): Promise<unknown>;
  /** Lets the jobs run. */
  run(): Promise<unknown>;
  /** Whether the store has no unfinished job. */
  isEmpty(): Promise<boolean>;
}

const waitingKeys: Set<string> = new Set();
let repeatedJobs = 0;
let allRan: PromiseWithResolvers<void> = Promise.withResolvers();

/** The work of a job. */
export function runBacklogJob({ key }: { readonly key: string }): void {
  if (!waitingKeys.delete(key)) repeatedJobs++;
  if (waitingKeys.size === 0) allRan.resolve();
}

/** Serves the load process until this process gets SIGTERM. */
export function serveBacklog(queue: BacklogQueue): Promise<void> {
  return serve({
    "backlog/stop": () => queue.stop().then(() => null),
    async "backlog/add"(_, count) {
      const keys = Array.from({ length: count }, () => crypto.randomUUID());
      for (const key of keys) waitingKeys.add(key);
      allRan = Promise.withResolvers();
      const start = performance.now();
      for (let at = 0; at < count; at += JOBS_PER_CALL) await queue.add(keys.slice(at, at + JOBS_PER_CALL));
      return performance.now() - start;
    },
    async "backlog/drain"(_, count) {
      strictEqual(waitingKeys.size, count, "A job has run before the drain");
      const start = performance.now();
      await queue.run();
      await allRan.promise;
      while (!await queue.isEmpty()) await sleep(5);
      strictEqual(repeatedJobs, 0, "A job has run twice");
      return performance.now() - start;
    },
  });
}
