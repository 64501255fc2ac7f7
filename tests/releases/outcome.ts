/**
 * What a user has got from a scenario, computed from the attempts that its steps have recorded.
 *
 * @module
 */

/** One attempt of a step. Times are the simulation's. */
export interface Attempt {
  readonly step: string;
  readonly number: number;
  readonly host: string;
  readonly isNextRelease: boolean;
  /** The sleep or the back-off that the job has asked for before it. */
  readonly pauseMs: number;
  readonly beganAt: number;
  endedAt?: number;
  hasSucceeded?: boolean;
}

/** What has become of a job. */
export interface JobRecord {
  readonly startedAt: number;
  readonly isBackground: boolean;
  readonly attempts: Attempt[];
  /** Whether it has failed without asking for that, is held, or has not ended in time. */
  isLost?: boolean;
}

/** Less is better for each figure. Times are in seconds, and waits are means. */
export interface Outcome {
  /** From the start of a job to its first attempt. */
  readonly newWait: number;
  /** From the moment at which a later attempt is due to its beginning. */
  readonly begunWait: number;
  /** From the last start to the end of the last attempt. */
  readonly finish: number;
  readonly failedCalls: number;
  /** See `JobRecord.isLost`. */
  readonly lostJobs: number;
  readonly repeatedSteps: number;
  /** Jobs that have gone on elsewhere after a step, and those that have gone from the next release to the previous. */
  readonly movedJobs: number;
  readonly downgradedJobs: number;
  /** The calls to the store in one idle minute, without heartbeats. It is 0 unless the workload has `endsIdle`. */
  readonly idleReads: number;
  /** The steps that have begun after their workflow's timeout. */
  readonly lateSteps: number;
}

/** The figures of a scenario that does not measure them. */
export const UNMEASURED: Outcome = {
  newWait: 0,
  begunWait: 0,
  finish: 0,
  failedCalls: 0,
  lostJobs: 0,
  repeatedSteps: 0,
  movedJobs: 0,
  downgradedJobs: 0,
  idleReads: 0,
  lateSteps: 0,
};

/** The figures of the jobs of a scenario that was ended at `endedAt`. */
export function outcomeOf(
  jobs: readonly JobRecord[],
  failedCalls: number,
  endedAt: number,
): Omit<Outcome, "idleReads" | "lateSteps"> {
  const arrived = jobs.filter(({ isBackground }) => !isBackground);
  const ends = arrived.map(({ attempts }) => attempts.at(-1)?.endedAt ?? endedAt);
  const laterWaits = jobs.flatMap(({ attempts }) => laterWaitsOf(attempts));
  return {
    newWait: meanSeconds(arrived.map(({ attempts, startedAt }) => (attempts[0]?.beganAt ?? endedAt) - startedAt)),
    // Where few jobs have a later attempt, the mean of those alone would be chance.
    begunWait: meanSeconds(laterWaits, Math.max(laterWaits.length, arrived.length)),
    finish: meanSeconds([Math.max(...ends) - jobs.at(-1)!.startedAt]),
    failedCalls,
    lostJobs: jobs.filter(({ isLost }) => isLost).length,
    repeatedSteps: jobs.flatMap(({ attempts }) => attempts.filter(isRepeat)).length,
    movedJobs: jobs.filter((job) => hasChange(job, (done, later) => done.host !== later.host)).length,
    downgradedJobs: jobs.filter((job) => hasChange(job, (done, later) => done.isNextRelease && !later.isNextRelease))
      .length,
  };
}

function laterWaitsOf(attempts: readonly Attempt[]): number[] {
  return attempts.slice(1).map(({ beganAt, pauseMs }, at) => {
    const earlier = attempts[at]!;
    return Math.max(0, beganAt - (earlier.endedAt ?? earlier.beganAt) - pauseMs);
  });
}

function isRepeat({ step, number }: Attempt, at: number, attempts: readonly Attempt[]): boolean {
  return attempts.findIndex((other) => other.step === step && other.number === number) < at;
}

/** Whether any attempt after a completed step differs from that step. */
function hasChange({ attempts }: JobRecord, differs: (done: Attempt, later: Attempt) => boolean): boolean {
  return attempts.some((done, at) => done.hasSucceeded && attempts.slice(at + 1).some((later) => differs(done, later)));
}

function meanSeconds(ms: readonly number[], count = ms.length): number {
  return Math.round(ms.reduce((sum, one) => sum + one, 0) / count / 100) / 10;
}
