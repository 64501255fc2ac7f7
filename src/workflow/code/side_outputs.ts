/**
 * Collects what workflow code produces besides commands: replies, labels and warnings. They are sent with the next
 * commit.
 * @module
 */

import type { LogRecord } from "../../base/log_record.ts";
import type { Warning } from "../api/warning.ts";
import type { StepResult, TicketReply } from "../history/commands.ts";
import { type LabelChanges, mergeLabelChanges } from "../history/labels.ts";

/** A call of the context's `log`. */
export type LogLine = Pick<LogRecord, "level" | "message" | "fields">;

/** Collects the replies, labels and warnings of one execution of a workflow's code until the next commit. */
export class SideOutputs {
  /** Maps each received message to the id under which its sender awaits a reply. */
  #tickets: WeakMap<object, number | undefined> | undefined;
  #replies: TicketReply[] | undefined;
  #labels: LabelChanges | undefined;
  #warnings: Warning[] | undefined;

  /** Registers a received message. `ticket` is the reply's id, or undefined if the sender expects no reply. */
  received(message: object, ticket: number | undefined): void {
    (this.#tickets ??= new WeakMap()).set(message, ticket);
  }

  /** Replies to a received message. Does nothing if its sender waits for no reply. */
  reply(message: object, result: StepResult): void {
    if (!this.#tickets?.has(message)) {
      throw new TypeError("Cannot reply: pass the very message that receive() returned");
    }
    const ticket = this.#tickets.get(message);
    if (ticket !== undefined) (this.#replies ??= []).push({ ticket, ...result });
  }

  /** Records the changes from a call of `show` or `tag`. */
  label(changes: LabelChanges): void {
    this.#labels = mergeLabelChanges(this.#labels, changes);
  }

  /** Queues a warning, unless one with the same topic is already queued. */
  warn(warning: Warning): void {
    const warnings = this.#warnings ??= [];
    if (warning.topic === undefined || warnings.every(({ topic }) => topic !== warning.topic)) warnings.push(warning);
  }

  /** Discards the replies and one-off warnings that a replay has reproduced, since they were already sent. */
  discardReplayed(): void {
    this.#replies = undefined;
    this.#warnings &&= this.#warnings.filter(({ isAboutCode }) => isAboutCode);
  }

  takeReplies(): TicketReply[] {
    return this.#replies?.splice(0) ?? [];
  }

  /** Drains the changes from `show` and `tag`, including those made during replay. */
  takeLabels(): LabelChanges | undefined {
    const labels = this.#labels;
    this.#labels = undefined;
    return labels;
  }

  takeWarnings(): readonly Warning[] | undefined {
    const warnings = this.#warnings;
    this.#warnings = undefined;
    return warnings;
  }
}
