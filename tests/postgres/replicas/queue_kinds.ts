/**
 * The queues that `queues_test.ts` fills, and that the processes of `queue_worker.ts` run.
 * @module
 */

import { type QueueOptions, type Workflow, workflow } from "@cinema/cinema/durable";

/** When an attempt of a step has worked, as Unix times in milliseconds. */
export interface Span {
  readonly began: number;
  readonly ended: number;
}

/** The input of a job is its group. It returns the attempts whose results were stored. */
export type Jobs = Workflow<string, Span[]>;

/** The limits of each queue, by the name of its kind. */
export const QUEUES: Readonly<Record<string, QueueOptions<string>>> = {
  plain: { concurrency: 2 },
  working: { concurrency: 3, groupConcurrency: 2 },
  admitted: { limit: 4, groupLimit: 2 },
  mutex: { groupLimit: 1 },
  rated: { rate: { count: 5, per: 200 }, groupRate: { count: 2, per: 200 } },
};

export function jobsNamed(name: string): Jobs {
  return workflow<string, Span[]>(name as never);
}
