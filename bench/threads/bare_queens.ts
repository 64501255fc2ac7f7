/**
 * The floor for N queens: a worker that takes its jobs from a counter in shared memory, and answers once.
 * @module
 */

import { parentPort } from "node:worker_threads";
import { jobsOf, solutions } from "../../examples/queens/solver.ts";

parentPort!.on("message", ({ size, next }: { size: number; next: Int32Array }) => {
  const jobs = jobsOf(size);
  let total = 0;
  for (let job; (job = jobs[Atomics.add(next, 0, 1)]) !== undefined;) total += solutions(size, job);
  parentPort!.postMessage(total);
});
