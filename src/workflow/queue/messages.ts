/**
 * What the parts of a queue tell each other. None of it is stored.
 * @module
 */

import { keepDistinct } from "../../base/data/short_text.ts";
import type { Message } from "../../actor/message.ts";
import type { ErrorCode } from "../../keyed/error_codes.ts";
import type { GrantedRate, JobRow, JobState, JobVersion, LenderField } from "../../store/jobs.ts";
import type { GroupRule, RuleCounts } from "./group_rules.ts";
import { QUEUE_ID_LENGTH_MAX } from "./limits.ts";
import type { Limits, QueueOverrides, QueueStatus } from "./options.ts";

/** The built-in kind of all queues. The key of a queue is the name of its kind of workflow. */
export const QUEUE_KIND = "cinema.queue";

/** Shortens a job key or a group name so that it fits into an index. */
export function shortIdOf(text: string): string {
  return keepDistinct(text, QUEUE_ID_LENGTH_MAX);
}

/** What a queue actor stores about the whole queue. */
export interface QueueSettings {
  /** The limits in force. */
  readonly limits: Limits;
  /** The limits without the overrides. */
  readonly hosted: Limits;
  readonly overrides: QueueOverrides | undefined;
  readonly isPaused: boolean;
  /** The end of a timed pause, unless the queue is also paused indefinitely. */
  readonly pausedUntil: number | undefined;
  /** Undefined if no group is paused or has overrides. */
  readonly ruleCounts: RuleCounts | undefined;
  /** How many waiting jobs of an earlier format have no row yet. Undefined once the queue is migrated. */
  readonly unmigrated: number | undefined;
}

/** What a queue actor stores about one group. */
export interface GroupSettings {
  readonly rule: GroupRule | undefined;
  /** Whether the group has used up its rate. */
  readonly isThrottled: boolean;
}

/** Whether the rates allow a job to begin. If not, it names the obstacle. */
export type RateVerdict = "booked" | "group" | "queue";

/**
 * A `ready` job that waits for a count of the rates is stored with a priority above this one. Such jobs have a lane of
 * their own, so that they and the other ready jobs never stand in each other's way.
 */
export const COUNTED_PRIORITY = 1e200;

/** Maps a priority to one above {@linkcode COUNTED_PRIORITY}, and keeps the order. `asinh` is always within ±711. */
export function countedPriorityOf(priority: number): number {
  return COUNTED_PRIORITY * (1_000 + Math.asinh(priority));
}

/** A JSON-serializable form of {@linkcode QueueStatus}. */
export interface StoredStatus extends Omit<QueueStatus, keyof Limits> {
  /** The limits in force. */
  readonly limits: Limits;
  /** The limits without the overrides. */
  readonly hosted: Limits;
  readonly ruleCounts: RuleCounts | undefined;
  /** How long ago the count of the jobs began, if it is an earlier one. */
  readonly countAgeMs: number;
}

/** A committed change of a job's row. Without a `state`, the row was deleted. */
export interface JobChange extends Omit<JobRow, "state"> {
  readonly key: string;
  readonly state?: JobState | undefined;
  /** Set if the job has freed its slot before a commit. The change then follows the row with the same version. */
  readonly isEarly?: true;
}

/** How many jobs of a kind one process can run. */
export interface WorkerCapacity {
  /** Undefined if the program has not set the option. */
  readonly maxSteps: number | undefined;
  readonly runningSteps: number;
  /** A closing process has room only for the steps that it is finishing. */
  readonly isClosing: boolean;
  /** The attempts that wait for another workflow. Their jobs must leave room for it. */
  readonly idleAttempts: number;
  /** The jobs that have waited long for a permit, because they cannot be lent. They must not keep others idle. */
  readonly stuckJobs: number;
}

/** The changes that a process has committed since its last report. They are hints, which may be lost or late. */
export interface JobReport {
  readonly name: "queue.report";
  readonly changes: readonly JobChange[];
  /** Undefined if the process hosts the kind without a queue. */
  readonly limits: Limits | undefined;
  /** Whether earlier changes may have gone unreported. */
  readonly needsAudit: boolean;
  readonly worker?: WorkerCapacity & { readonly node: string };
}

/** A request to the shard that has a queue's actor. */
export type QueueOperation =
  | JobReport
  | ({ readonly name: "queue.status" } & StatusRequest);

/** Asks for the status of a queue, or of one of its groups. */
export interface StatusRequest {
  readonly group?: string | undefined;
  /** Whether the counts so far will do, if the first count of a large backlog has not ended. */
  readonly acceptsPart?: boolean;
}

/** A dispatcher's decision about a job. It is committed only while `term` is the latest. */
interface Decision extends JobVersion, Message<DecisionReply | undefined> {
  readonly term: string;
}

/** The job's row after the decision, if it has one. There is no reply if the term has ended. */
export interface DecisionReply {
  readonly job: JobRow | undefined;
}

/** Gives a job a slot, a count of the rates, or both. It has no effect if the row has changed since it was read. */
export interface Grant extends Decision {
  readonly type: "grant";
  /** When the dispatcher decided, as Unix time in milliseconds. */
  readonly at?: number;
  /** Set if a rate applies to the job. */
  readonly rate: GrantedRate | undefined;
}

/** The verdict of the `busy` policy on a run: it is dismissed for a `reason`, or else may wait for a slot. */
export interface Judgement extends Decision {
  readonly type: "judge";
  readonly reason?: string | undefined;
  readonly code?: ErrorCode | undefined;
}

/** What a queue of the formats 3 to 5 has stored about a job. The field names are stored in tells. */
export interface OldJob extends Pick<JobRow, "run" | "group" | "priority" | "isDismissed"> {
  /** Orders the jobs that started in the same millisecond. Undefined sorts last. */
  readonly rank?: number | undefined;
  /** Whether the job was moved to the front. */
  readonly goesFirst?: boolean | undefined;
  /** Whether the job had its own slot or a shared one, even if it had not begun. */
  readonly hadSlot?: boolean | undefined;
  /** Undefined if the queue had not received the job yet. */
  readonly lenders?: Pick<JobRow, LenderField> | undefined;
  /** Set if the job was ready. */
  readonly wait?: Pick<JobRow, "place" | "since" | "isRated"> | undefined;
}

/** Asks a journal to write its row, if it has a job of the formats 3 to 5. */
export interface Adopt extends Message {
  readonly type: "adopt";
  readonly job?: OldJob | undefined;
  /** The key of a workflow of the same kind that has called the job. */
  readonly caller?: string | undefined;
}

/** A stored tell of the formats 3 to 5: the `busy` policy has skipped or replaced the run that began at `startedAt`. */
export interface Dismiss extends Message, Pick<Judgement, "code"> {
  readonly type: "dismiss";
  readonly startedAt: number;
  readonly reason: string;
}
