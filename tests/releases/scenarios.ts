/**
 * The scenarios of the comparison: each workload, with and without a queue, meets each event.
 *
 * @module
 */

/** A step of a job. */
export interface Part {
  readonly ms: number;
  /** The sleep before it. */
  readonly sleepMs?: number;
  /** The options of a `receive` that replaces the sleep. The message is sent after `sleepMs`. One per job at most. */
  readonly receive?: { readonly timeout?: number };
  /** How many such steps run at once. */
  readonly width?: number;
  /** How many of its attempts fail, and after how long. */
  readonly fails?: { readonly times: number; readonly ms: number };
  readonly rejects?: boolean;
}

/** The input of a job. One in the background is not expected to end, and repeats its last part. */
export interface Job {
  readonly parts: readonly Part[];
  readonly isBackground?: boolean;
}

/** The jobs that arrive during a scenario, and those that are there from its beginning. */
export interface Workload {
  readonly job: (n: number) => readonly Part[];
  /** Whether all jobs arrive at once. */
  readonly isBurst?: boolean;
  /** The background jobs start `leadMs` before the others. */
  readonly background?: { readonly count: number; readonly parts: readonly Part[]; readonly leadMs?: number };
  /** Replaces {@linkcode WORKERS}. */
  readonly workers?: readonly number[];
  /** Whether the fleet stays up after the last job, so that its idle reads are counted. */
  readonly endsIdle?: boolean;
}

/** The `maxSteps` of the workers at the beginning. The last one is large, so that shards are lent. */
export const WORKERS: readonly number[] = [1, 1, 1, 3];

/** So many jobs arrive at once, and the others one by one. Jobs of three seconds then use 5/6 of the permits. */
export const ARRIVALS = { atOnce: 16, later: 44, gapMs: 600 } as const;

/** A job that sleeps for this long counts as finished. */
export const DAYS_MS: number = 3 * 86_400_000;

const SHORT: readonly Part[] = [{ ms: 500 }];

/** A burst of jobs that wait for a message before their heavy step, on workers of very different sizes. */
function approvals(receive: { readonly timeout?: number }): Workload {
  return { job: () => [{ ms: 50 }, { sleepMs: 1_000, receive, ms: 2_500 }], isBurst: true, workers: [1, 1, 1, 8] };
}

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  "quick": { job: () => [{ ms: 20 }, { ms: 20 }] },
  "long": { job: (n) => [{ ms: n % 16 === 0 ? 20_000 : 1_000 }, { ms: 500 }] },
  "sleeps-briefly": { job: () => [{ ms: 2_000 }, { sleepMs: 5_000, ms: 200 }] },
  "sleeps-before-heavy-step": { job: () => [{ ms: 50 }, { sleepMs: 1_000, ms: 2_500 }], isBurst: true },
  "sleeps-for-days": { job: () => [{ ms: 3_000 }, { sleepMs: DAYS_MS, ms: 10 }], endsIdle: true },
  "receives": approvals({}),
  // The manual advises a long timeout, which lets a waiting job move to another worker.
  "receives-with-timeout": approvals({ timeout: DAYS_MS }),
  "polling": { job: () => SHORT, background: { count: 12, parts: [{ ms: 1_000 }, { sleepMs: 1_000, ms: 1_000 }] } },
  "endless": { job: () => SHORT, background: { count: 24, parts: [{ ms: 100 }, { sleepMs: 12_000, ms: 2_000 }] } },
  "failing": { job: () => SHORT, background: { count: 18, parts: [{ ms: 0, fails: { times: 999, ms: 4_000 } }] } },
  "flaky": { job: (n) => [{ ms: 100 }, { ms: 2_500, fails: { times: n % 4 === 0 ? 4 : 0, ms: 50 } }], isBurst: true },
  // Two jobs hang for two minutes in each attempt. Their first retries fail just after a burst of flaky jobs arrives.
  "long-timeout": {
    job: (n) => [{ ms: 6_000 + n % 7 * 300, fails: { times: n % 3 === 0 ? 1 : 0, ms: 50 } }],
    isBurst: true,
    background: { count: 2, parts: [{ ms: 100 }, { ms: 0, fails: { times: 999, ms: 120_000 } }], leadMs: 240_000 },
    workers: [4, 4],
  },
  "rejected": { job: (n) => [{ ms: 3_000, rejects: n % 10 !== 0 }] },
  "fan-out": { job: () => [{ ms: 800, width: 3 }] },
};

/** What an event can do. Workers have the names "w0", "w1" and so on. The next release appends a step to each job. */
export interface Operator {
  /** The `maxSteps` of the initial workers. */
  readonly workers: readonly number[];
  wait(ms: number): Promise<void>;
  add(host: string, maxSteps: number, release?: "next"): Promise<void>;
  close(host: string): void;
  kill(host: string): void;
  /** Makes each attempt on a worker throw at once. */
  break(host: string): void;
  /** Cuts all processes off from the store, and returns what ends that. */
  cutStore(): () => void;
}

/** Each begins with the first job. */
export const EVENTS: Readonly<Record<string, (operator: Operator) => Promise<void> | void>> = {
  "none": () => {},
  "deployment": async (operator) => {
    for (const [n, maxSteps] of operator.workers.entries()) {
      await operator.add(`next${n}`, maxSteps, "next");
      await operator.wait(7_000);
      operator.close(`w${n}`);
    }
  },
  "canary": (operator) => operator.add("canary", 4, "next"),
  "scaling-up": (operator) => operator.wait(8_000).then(() => operator.add("added", 3)),
  "scaling-down": (operator) => operator.wait(8_000).then(() => operator.close("w0")),
  "broken-worker": (operator) => operator.break(`w${operator.workers.length - 1}`),
  "kill": (operator) => operator.wait(8_000).then(() => operator.kill("w0")),
  "outage": async (operator) => {
    await operator.wait(8_000);
    const heal = operator.cutStore();
    await operator.wait(12_000);
    heal();
  },
};

/** Such as "quick/queue/kill". */
export const SCENARIOS: readonly string[] = Object.keys(WORKLOADS).flatMap((workload) =>
  ["plain", "queue"].flatMap((queue) => Object.keys(EVENTS).map((event) => `${workload}/${queue}/${event}`))
);
