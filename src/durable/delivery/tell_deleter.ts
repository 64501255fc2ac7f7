/**
 * Deletes the stored tells that in-memory actors have handled.
 *
 * A durable actor deletes a tell in the commit that handles it. An in-memory actor has no commit, so the sender's shard
 * deletes the tell after the reply. If that fails, this process repeats only the deletion, even under a later claim of
 * the shard. Any other process delivers the tell again.
 *
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { Delay } from "../../base/waiting/delay.ts";
import type { CommitGate, TurnOutcome } from "../actor/gate.ts";
import { nameOfTell, type TellOrigin } from "../../keyed/delivery.ts";
import { RETRY } from "../../keyed/limits.ts";
import { Turn } from "../../store/turn.ts";
import type { AfterOutage } from "./delivery_retries.ts";

/** A placeholder actor name for the commits that delete a tell. No real kind can have this name. */
const OUTBOX_ENTITY_ID = "~outbox/";

/**
 * The maximum number of undeleted tells that a process remembers. A limit is needed, because the process cannot know
 * which of them another node has deleted meanwhile.
 */
const UNDELETED_TELLS_MAX = 100_000;

/**
 * The tells that were handled, but whose shard ended before it had deleted them. All shards of a process share one
 * instance.
 */
export class UndeletedTells {
  readonly #tellNames: Set<string> = new Set();

  add(origin: TellOrigin): void {
    this.#tellNames.add(nameOfTell(origin));
    if (this.#tellNames.size > UNDELETED_TELLS_MAX) this.#tellNames.delete(this.#tellNames.keys().next().value!);
  }

  /** Forgets a tell, and returns whether it was remembered. */
  take(origin: TellOrigin): boolean {
    return this.#tellNames.size > 0 && this.#tellNames.delete(nameOfTell(origin));
  }
}

export interface TellDeleterOptions {
  readonly gate: Pick<CommitGate, "push">;
  readonly clock: Clock;
  /** Aborts when the shard can no longer commit. */
  readonly ended: AbortSignal;
  readonly afterOutage: AfterOutage | undefined;
  /** Undefined if the store is not shared, because its only shard is never claimed again. */
  readonly undeleted: UndeletedTells | undefined;
  /** Reports why a deletion has to be retried. */
  readonly retrying: (error: unknown) => void;
}

/** Deletes one shard's tells after in-memory actors have handled them, and retries until the shard ends. */
export class TellDeleter {
  readonly #options: TellDeleterOptions;
  /** The backoff, which all failed deletions share, so that they are retried in one commit. */
  #sharedBackoff: Promise<void> | undefined;

  constructor(options: TellDeleterOptions) {
    this.#options = options;
  }

  /** Resolves when the tell is no longer stored, or the shard has ended. */
  async delete(origin: TellOrigin): Promise<void> {
    const { gate, ended, undeleted, retrying } = this.#options;
    let failures = 0;
    while (!ended.aborted) {
      const turn = new Turn(OUTBOX_ENTITY_ID);
      turn.handled = origin.id;
      const outcome = await new Promise<TurnOutcome>((resolve) => gate.push(OUTBOX_ENTITY_ID, turn, resolve));
      // The outcome "duplicate" means that the row is already gone, because an operator has dropped the tell meanwhile.
      if (outcome.kind === "stored" || outcome.kind === "duplicate") return;
      if (!("cause" in outcome)) continue;
      retrying(outcome.cause);
      failures++;
      await (this.#sharedBackoff ??= this.#backOff(failures));
    }
    undeleted?.add(origin);
  }

  async #backOff(failures: number): Promise<void> {
    const { clock, ended, afterOutage } = this.#options;
    const delay = new Delay(clock, backoffMs(failures, RETRY));
    const removeEndListener = onAbort(ended, delay.end);
    const removeOutageListener = afterOutage?.(delay.end);
    await delay.over;
    removeEndListener();
    removeOutageListener?.();
    this.#sharedBackoff = undefined;
  }
}
