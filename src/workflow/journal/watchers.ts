/**
 * How the library's own durable actors start, watch and cancel workflows: by tells, which are stored with their turn.
 * @module
 */

import type { AnyMessage } from "../../actor/message.ts";
import type { DurableContext } from "../../durable/actor/durable_actor.ts";
import { type Ended, readReplyNote, type ReplyReader } from "../../durable/actor/messages/workflow_reply.ts";
import { decodeValue } from "../../store/value/workflow_values.ts";
import type { StepResult } from "../history/commands.ts";
import { rejectionFrom } from "../history/refusal.ts";
import type { DurableAddress, Watcher, WorkflowEnded } from "../history/watcher.ts";
import type { CancelByTell, StartFields, Watch } from "./requests.ts";

/** The part of a turn's context that is needed here. */
type TellContext = Pick<DurableContext<never>, "tell" | "now" | "key">;

/**
 * Registers `watcher` to be told when a workflow is over, or at once if it already is. With `start`, starts the
 * workflow unless it has begun. If the workflow is not started within a day, the watcher gets a rejection.
 */
export function watch(ctx: TellContext, workflow: DurableAddress, watcher: Watcher, start?: StartFields): void {
  ctx.tell<Watch>({ name: workflow.kind }, workflow.key, { type: "watch", watcher, start });
}

/** Cancels a workflow, even if its start is still in flight. */
export function cancelByTell(ctx: TellContext, workflow: DurableAddress, cancel: Omit<CancelByTell, "type">): void {
  ctx.tell<CancelByTell>({ name: workflow.kind }, workflow.key, { type: "cancelByTell", sentAt: ctx.now, ...cancel });
}

/** Sends the current workflow's outcome to a watcher. For `hadEnded`, see {@linkcode WorkflowEnded}. */
export function sendOutcomeToWatcher(
  ctx: TellContext,
  kind: string,
  watcher: Watcher,
  outcome: StepResult,
  hadEnded?: true,
): void {
  const ended = { kind, key: ctx.key, note: watcher.note, outcome, at: ctx.now, ...hadEnded && { hadEnded } };
  ctx.tell<WorkflowEnded>({ name: watcher.kind }, watcher.key, { type: "workflowEnded", ...ended });
}

/** Turns the end of a workflow into the reply that an actor has asked for in `ctx.start`. */
export function readReply(message: AnyMessage): ReturnType<ReplyReader> {
  const reply = message.type === "workflowEnded" ? readReplyNote((message as WorkflowEnded).note) : undefined;
  if (reply === undefined) return undefined;
  const { key, outcome: { value, refusal } } = message as WorkflowEnded;
  const ended: Ended<unknown> = {
    key,
    outcome: refusal === undefined
      ? { ok: true, value: decodeValue(value) }
      : { ok: false, error: rejectionFrom(refusal) },
  };
  return { message: { type: reply.type, ...ended }, version: reply.version };
}
