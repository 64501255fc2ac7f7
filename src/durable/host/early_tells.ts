/**
 * Early tells go out before the turn of their sender is stored. So one commit can store a job's end, the queue's choice
 * of the next job, and that job's first steps.
 *
 * The rule is that the receiver's turn is never stored before the sender's:
 *
 * - If one transaction stores both, the tell needs no row.
 * - If the sender's turn is stored first, the tell is an ordinary one from then on.
 * - If the sender's turn fails, the tell is void, and the receiver's turn is dropped like a duplicate.
 *
 * So the store only reaches states that ordinary tells reach too. A turn only waits for earlier ones, so gates cannot
 * deadlock. Replies and steps wait for their gate, and thereby for the sender.
 *
 * A receiver may see a message that is never sent, so its handler must have no effect outside its turn. That excludes
 * users' actors. A journal does wake its run at once. But before a step begins, the run either reads through the gate
 * (`Workflows.#wake`) or stores a reaction that the journal checks (`isUpToDate`). Starts and calls are not early,
 * because local ones would overtake remote ones.
 * @module
 */

import { Rejection } from "../../errors.ts";
import { queueInRootContext } from "../../internal/platform/root_context.ts";
import { MailboxClosedError } from "../../message_errors.ts";
import { SEND_AGAIN } from "../actor/messages/delivery.ts";
import { EarlyTell } from "../store/early_tell.ts";
import { kindOf, type SentTell, type TellId } from "../store/turn.ts";

const TO_QUEUES: ReadonlySet<unknown> = new Set(["join", "joinRated", "joinWorking", "changeWork", "leave"]);
const TO_WORKFLOWS: ReadonlySet<unknown> = new Set(["takeSlot", "allowWork", "workflowEnded"]);

/** The shard of a receiver. */
interface Destination {
  readonly kinds: ReadonlyMap<string, { readonly isBuiltIn: boolean }>;
  readonly workflows: ReadonlyMap<string, unknown>;
}

/** Whether a tell may be early. `shardHere` finds the shard of an actor, if that is in this process. */
export function mayBeEarly(
  { type, target }: SentTell,
  shardHere: (stream: string) => Destination | undefined,
): boolean {
  if (TO_QUEUES.has(type)) return shardHere(target)?.kinds.get(kindOf(target))?.isBuiltIn === true;
  return TO_WORKFLOWS.has(type) && shardHere(target)?.workflows.has(kindOf(target)) === true;
}

/**
 * Delivers an early tell with `send`, which returns undefined if the receiver has left this process. A failure waits
 * until the tell is settled, because a retry or a report needs its row.
 */
export async function deliverEarly(tell: EarlyTell, send: () => Promise<unknown> | undefined): Promise<unknown> {
  const attempt = async (): Promise<unknown> => await (send() ?? SEND_AGAIN);
  try {
    // The sender's handler is still running, and must not be taken for a caller that waits.
    const reply = await new Promise((resolve) => queueInRootContext(() => resolve(attempt())));
    if (reply !== SEND_AGAIN) return reply;
  } catch (error) {
    await tell.settled;
    const isMoot = tell.isVoid || error instanceof MailboxClosedError;
    if (error instanceof Rejection || !isMoot) throw error;
  }
  await tell.settled;
  return tell.isVoid ? undefined : SEND_AGAIN;
}

/** The tells of the turns that wait at the gate of one shard. */
export class UnstoredTells {
  /** The target of each one that has gone out. */
  readonly #early: Map<EarlyTell, string> = new Map();
  /** How many of the others there are, by target. */
  readonly #held: Map<string, number> = new Map();

  /** Whether a tell to this actor waits for its commit. An early one must not overtake it. */
  holdsFor(target: string): boolean {
    return this.#held.has(target);
  }

  /** Adds a tell that waits for its commit. */
  hold(target: string): void {
    this.#held.set(target, (this.#held.get(target) ?? 0) + 1);
  }

  /** Adds a tell that goes out now. */
  sendEarly(target: string, shard: string | undefined): EarlyTell {
    const tell = new EarlyTell(shard);
    this.#early.set(tell, target);
    return tell;
  }

  /** Makes the early tells wait for their commit after all, so that their receivers need not. */
  recall(): void {
    for (const [tell, target] of this.#early) {
      tell.settle();
      this.hold(target);
    }
    this.#early.clear();
  }

  /** Removes a tell whose turn has left the gate. `row` is what was stored of it. */
  remove(target: string, early: EarlyTell | undefined, row?: TellId): void {
    if (early !== undefined && this.#early.delete(early)) return early.settle(row);
    const left = this.#held.get(target)! - 1;
    if (left === 0) this.#held.delete(target);
    else this.#held.set(target, left);
  }
}
