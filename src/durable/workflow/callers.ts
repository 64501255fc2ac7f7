/**
 * The child's side of `call`. A call that starts the child owns it, and may cancel it. Any other only waits for it.
 * @module
 */

import type { TurnContext } from "../actor/turn_context.ts";
import { streamOf } from "../store/turn.ts";
import { callIdOf } from "./calls.ts";
import type { StepResult } from "./commands.ts";
import type { History } from "./history.ts";
import { isEqual } from "./inbox.ts";
import type { FindCycle, Withdraw } from "./requests.ts";
import { decodeValue } from "./values.ts";
import { type Address, tellEnd, type Watcher, watcherId } from "./watchers.ts";

/** Whether this call has started the workflow. */
export function isOwner({ parent }: History, caller: Watcher): boolean {
  return parent !== undefined && watcherId(parent) === watcherId(caller);
}

/** Whether another call has started the workflow with other input, so that its result would be the wrong answer. */
export function hasOtherInput(history: History, input: string | undefined): boolean {
  const first = history.round === 0 ? history.input : history.firstInput;
  return history.parent?.isCall === true && first !== input && !isEqual(decodeValue(first), decodeValue(input));
}

/** The outcome of a call of this workflow that cannot be made. */
export function refusedCall({ kind, key }: Address, why: string): StepResult {
  return { refusal: { text: `Cannot call /${streamOf(kind, key)}: ${why}` } };
}

/** Has the call withdrawn when its timeout, if it has one, has passed. */
export function startTimeout(ctx: TurnContext, kind: string, caller: Watcher, sentAt: number): void {
  if (caller.timeout === undefined) return;
  const reason = `The call of /${streamOf(kind, ctx.key)} has timed out after ${caller.timeout} ms`;
  const withdraw: Withdraw = { type: "withdraw", caller, reason };
  ctx.runLater(sentAt + caller.timeout - ctx.now, withdraw, { name: callIdOf(caller.note!) });
}

/** Tells a watcher the outcome, and stops its timeout. */
export function release(ctx: TurnContext, kind: string, watcher: Watcher, outcome: StepResult): void {
  if (watcher.timeout !== undefined) ctx.cancelLater("withdraw", callIdOf(watcher.note!));
  tellEnd(ctx, kind, watcher, outcome);
}

/**
 * Passes a search for a cycle on to these callers. The call that closes a cycle always meets a workflow that is running
 * and has calls of its own. That one asks its new caller, who asks its callers, and so on, until the question returns.
 */
export function askCallers(
  ctx: TurnContext,
  callers: readonly Watcher[],
  { origin, caller }: Pick<FindCycle, "origin" | "caller">,
): void {
  for (const { kind, key, note } of callers) {
    ctx.tell<FindCycle>({ name: kind }, key, { type: "findCycle", origin, caller, note: note! });
  }
}
