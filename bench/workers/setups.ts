/**
 * The ways to limit a fleet that the benchmark compares.
 *
 * @module
 */

/** The number of jobs that each worker is meant to run concurrently. */
export const STEPS_PER_WORKER = 2;

/** The options of one kind of job, and their name in the table. */
export interface Setup {
  readonly name: string;
  readonly kind: string;
  readonly options: { readonly maxSteps?: number; readonly queue?: { readonly concurrency?: number } };
}

/** Returns the setups for a fleet of this size. Each allows the same number of concurrent jobs. */
export function setupsFor(workers: number): Setup[] {
  const maxSteps = STEPS_PER_WORKER;
  const sum = workers * maxSteps;
  return [
    { name: "maxSteps alone", kind: "steps", options: { maxSteps } },
    { name: "concurrency alone", kind: "queue", options: { queue: { concurrency: sum } } },
    { name: "maxSteps and a queue", kind: "both", options: { maxSteps, queue: {} } },
  ];
}
