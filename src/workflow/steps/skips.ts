/**
 * Helpers for `skip()`, which reject an ambiguous step name and wait until the skip is committed.
 *
 * @module
 */

import { Rejection } from "../../values/rejection.ts";
import { textOf } from "../../base/data/error_text.ts";
import { NotStoredError, StoreLostError } from "../../keyed/errors.ts";
import type { ReceiptIds } from "../../durable/repair/receipts.ts";
import { labelOf, numberedName } from "../history/names.ts";
import type { JournalMessage } from "../journal/journal.ts";
import type { Progress, Repair } from "../journal/requests.ts";
import type { Task } from "./task.ts";

/** A skip that has certainly had no effect, because its run stopped first. Another run can repeat it. */
export interface InterruptedSkip {
  /** Whether it was meant for the step's undo. */
  readonly isUndo: boolean;
  /** The error for the caller, if no other run takes over. */
  readonly error: StoreLostError;
}

/** `true` if a skip is stored, and `false` if the workflow is not at that step. */
export type SkipResult = boolean | InterruptedSkip;

interface PendingSkip extends PromiseWithResolvers<SkipResult>, Repair {
  readonly task: Task;
}

/** The callers of `skip` that wait until the outcome is stored. */
export class PendingSkips {
  readonly #byStep: Map<string, PendingSkip> = new Map();
  /** Whether the latest request that carried a skipped step's outcome was stored, once that request has ended. */
  readonly #commits: Map<string, Promise<boolean | "unknown">> = new Map();

  /** Resolves with `true` when the outcome of this step is stored. */
  add(task: Task, receipts: ReceiptIds): Promise<SkipResult> {
    const stored = Promise.withResolvers<SkipResult>();
    this.#byStep.set(task.step, { ...stored, receipts, task });
    return stored.promise;
  }

  /** Resolves a pending `skip()`: with `true` once it is committed, or with `false` if it came too late. */
  resolve(step: string, isSkipped = true): void {
    this.#byStep.get(step)?.resolve(isSkipped);
    this.#byStep.delete(step);
    this.#commits.delete(step);
  }

  /** Adds the receipts of the skips whose outcomes a request carries, so that one commit stores both. */
  withReceipts(message: JournalMessage): JournalMessage {
    if (this.#byStep.size === 0) return message;
    const receipts = stepsEndedBy(message).flatMap((step) => this.#byStep.get(step)?.receipts ?? []);
    return receipts.length === 0 ? message : { ...message, receipts } as JournalMessage;
  }

  /**
   * Remembers the reply to a journal request that carries the outcome of a skipped step. The commit of that request may
   * stop the run, by starting the key's next run. `stop` then needs the reply to tell whether the skip was stored.
   */
  sent(message: JournalMessage, reply: Promise<unknown>): void {
    if (this.#byStep.size === 0) return;
    const isTaken = (reply: unknown) => message.type === "advance" ? (reply as Progress).isTaken : reply === true;
    const failed = (error: unknown): false | "unknown" => error instanceof NotStoredError ? false : "unknown";
    for (const step of stepsEndedBy(message)) {
      if (this.#byStep.has(step)) this.#commits.set(step, reply.then(isTaken, failed));
    }
  }

  /**
   * Ends the pending `skip()` calls, because the run has stopped. If the outcome of a skip is already being
   * committed, that call waits for the commit, and succeeds if the commit does.
   */
  stop(entityId: string, cause: unknown): void {
    const target = `/${entityId}`;
    for (const [step, { resolve, reject, task }] of this.#byStep) {
      const text = `Cannot tell whether "${step}" of ${target} was skipped: ${textOf(cause)}`;
      const end = (isStored: boolean | "unknown"): void => {
        if (isStored === true) return resolve(true);
        const error = new StoreLostError(text, { target, messageType: "skip", cause });
        // The outcome of a `transaction` step is stored beside its commit record first, so that skip may have worked.
        if (isStored === "unknown" || task.work.policy.database !== undefined) reject(error);
        else resolve({ isUndo: task.isUndo, error });
      };
      const commit = this.#commits.get(step);
      if (commit === undefined) end(false);
      else commit.then(end);
    }
  }
}

function stepsEndedBy(message: JournalMessage): readonly string[] {
  if (message.type === "undo") return [message.name];
  if (message.type === "settle") return message.outcomes.map(({ name }) => name);
  return message.type === "advance" ? message.entries.flatMap((one) => "settled" in one ? one.settled.name : []) : [];
}

/**
 * Repeated steps are numbered except for the first, so a bare name selects the first. If that step is healthy and
 * others of the same name are running, the caller of `skip()` probably means one of the others.
 *
 * @throws {Rejection} In that case.
 */
export function checkUnambiguous(name: string, tasks: ReadonlyMap<string, Task>): void {
  const isStuck = ({ state, tries }: Task) => tries.error !== undefined || state.is === "held";
  const first = tasks.get(name);
  if (first === undefined || first.isOver || isStuck(first)) return;
  const others = [...tasks.values()].filter((task) => task !== first && labelOf(task.step) === name);
  const other = others.find(isStuck) ?? others[0];
  if (other === undefined) return;
  throw new Rejection(
    `Cannot skip "${name}": several steps have that name. Say which, as in "${
      numberedName(name, 1)
    }" or "${other.step}"` +
      (isStuck(other) ? ", which is stuck" : ""),
  );
}
