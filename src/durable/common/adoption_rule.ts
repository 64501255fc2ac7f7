/**
 * Decides whether an attempt of a step may stand in for its own retry after a restart of the store.
 *
 * A restart still ends every claim, and everything is loaded again. Only the attempt is carried over, within its
 * process, and only if all of these hold:
 *
 * | of          | it must hold that                               | because otherwise                             |
 * | ----------- | ----------------------------------------------- | --------------------------------------------- |
 * | the server  | it is the same, and was shut down cleanly       | it may lack what the step has written         |
 * |             | it has this node's last heartbeat               | it has started from an older copy             |
 * | the shard   | the new claim is the very next one              | another node may have run or undone the step  |
 * | the attempt | it is no transaction                            | the restart has rolled it back                |
 * |             | it has used neither `at` nor `output`           | it is tied to the shard that has closed       |
 * |             | it has ended, or is all that its code waits for | it would miss changes of the code's variables |
 * |             | the loaded history waits for this attempt       | it is not the one that is needed              |
 * |             | it returns, unless a cancel forbids a retry     | the restart may have caused its error         |
 *
 * The functions here compare what was before the restart with what is after it. `Task.detach` selects the attempts.
 *
 * One case passes wrongly: a copy that has the node's last heartbeat and lacks a later write, and that is started
 * without recovery under the live node. The manual forbids that.
 * @module
 */

/** What a node knows of one timeline of the server. Times are the server's, in seconds. */
export interface ServerFacts {
  /** A value that only a clean restart of the same server keeps; undefined if the server does not tell. */
  readonly lineage: string | undefined;
  /** Whether it began by replaying its log, as after a crash, from a backup or as a standby. */
  readonly hasRecovered: boolean;
  readonly startedAt: number;
  /** The heartbeat of this node that its first one on this timeline has replaced. */
  readonly foundBeatAt: number | undefined;
  /** The last heartbeat of this node that was confirmed on this timeline. */
  readonly lastBeatAt: number;
}

/** Whether the server has started from the files that it left in a clean shutdown. */
export function isCleanRestart(before: ServerFacts, after: ServerFacts): boolean {
  if (before.lineage === undefined || after.lineage !== before.lineage || after.hasRecovered) return false;
  // A later heartbeat is one whose answer was lost. If it is from after the start, it hides what the files had.
  const { foundBeatAt = -Infinity, startedAt } = after;
  return foundBeatAt >= before.lastBeatAt && foundBeatAt < startedAt;
}

/** The facts of a claim that show who has written since. */
interface ClaimFacts {
  readonly epoch: number;
  readonly position: number;
}

/** Whether nobody has had the shard between two claims, and all that was confirmed under the first is there. */
export function isNextClaim(ended: ClaimFacts, next: ClaimFacts): boolean {
  return next.epoch === ended.epoch + 1 && next.position >= ended.position;
}

/** What tells an attempt from the others of its workflow. */
export interface AttemptFacts {
  readonly idempotencyKey: string;
  /** It counts from 1. */
  readonly number: number;
}

/** Whether an attempt is the one that a loaded history would make next. */
export function isAwaitedAttempt(attempt: AttemptFacts, awaited: AttemptFacts): boolean {
  return attempt.idempotencyKey === awaited.idempotencyKey && attempt.number === awaited.number;
}
