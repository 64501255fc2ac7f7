/**
 * The actors and workflows that wait for the end of a workflow, and the message that they get then.
 * @module
 */

import type { Message } from "../../actor/message.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { StepResult } from "./commands.ts";

/** A durable actor or a workflow. */
export interface DurableAddress {
  readonly kind: string;
  readonly key: string;
}

/**
 * An actor that is notified when a workflow ends. The notification includes the watcher's `note`. Equal watchers count
 * as one.
 */
export interface Watcher extends DurableAddress {
  readonly note?: string | undefined;
  /** Marks a workflow that waits in `call`, for at most `timeout` ms. */
  readonly isCall?: true | undefined;
  readonly timeout?: number | undefined;
  /** Whether the watcher's `call` has an `undo`. */
  readonly hasUndo?: true | undefined;
  /** Whether the watcher's `call` is irreversible, and its failure could undo a step. */
  readonly guardsUndos?: true | undefined;
  /** Identifies the watching workflow's run by its `runTimeOf`, if its key can run again. */
  readonly run?: number | undefined;
}

/** Notifies a watcher that a workflow has ended. The outcome is a rejection if it was undone or terminated. */
export interface WorkflowEnded extends Message, DurableAddress {
  readonly type: "workflowEnded";
  readonly note?: string | undefined;
  readonly outcome: StepResult;
  /** When the message was sent, as Unix time in ms. */
  readonly at: number;
  /** Set if the workflow had ended before the watcher was added. */
  readonly hadEnded?: true | undefined;
}

/** The key of a watcher in `History.watchers`. */
export function watcherId({ kind, key, note }: Watcher): string {
  return JSON.stringify([entityIdOf(kind, key), note]);
}
