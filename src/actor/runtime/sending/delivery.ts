/**
 * Delivers messages from other processes to their actors.
 * @module
 */

import type { ActorRef, SendResult } from "../../addr.ts";
import type { AnyMessage } from "../../message.ts";
import { PoolAddr } from "./pool_addr.ts";
import type { StopReason, Terminated } from "../../watch.ts";
import { failedActorOf, type RemoteAskOptions } from "./ask.ts";
import type { KeyMailboxRef } from "./envelope.ts";
import { probeOf } from "../reporting/instrument.ts";
import { RemoteAsk } from "./remote_ask.ts";
import { cellOf, offer, submit } from "./sending.ts";
import type { RelayOptions, TellOrigin } from "./waiter.ts";

/** Resolves when a local actor has ended, without observing its failure; undefined for other addresses. */
export function endOf(ref: ActorRef<never>): Promise<Terminated> | undefined {
  return cellOf(ref)?.closed;
}

/** Why a local actor or pool has ended or is stopping; undefined while it takes messages, and for other addresses. */
export function stopReasonOf(ref: ActorRef<never>): StopReason | undefined {
  const cell = cellOf(ref);
  if (cell !== undefined) {
    return cell.terminated?.reason ?? cell.loop.stop?.reason ?? (cell.isAlive ? undefined : "stopped");
  }
  const reasons = PoolAddr.cellsOf(ref).map(({ addr }) => stopReasonOf(addr));
  return reasons.includes(undefined) ? undefined : reasons.at(-1);
}

/**
 * Reports the local handler failure behind a remote ask's error, with its stack, because the remote caller gets only
 * the text. Returns whether a local handler had failed.
 */
export function reportToOwnSystem(error: unknown): boolean {
  const cell = failedActorOf(error);
  cell?.reportIfUnobserved({ error: (error as Error).cause, isKnown: false });
  return cell !== undefined;
}

/** The callbacks of a remote ask, which needs no promise in this process. */
export interface Asker {
  /** Called when the mailbox has taken the message, and neither if it was refused nor for a pool. */
  readonly admitted: () => void;
  /** Called with the reply. */
  readonly replied: (value: unknown) => void;
  /** Called with what `send` would reject with; returns false if the asker cannot be notified. */
  readonly failed: (error: unknown) => unknown;
}

/** An ask that can be cancelled. */
export interface OpenAsk {
  /** Where the ask has come from. The caller sets it, so that a search for a cycle of tells can follow the ask. */
  origin?: TellOrigin | undefined;
  /** Whether it is known to have settled. */
  readonly isDone: boolean;
  /** Whether its handler may have started. */
  readonly hasBegun: boolean;
  /** Calls `listener` once the handler has returned a `LateReply` that is still open, which may be at once. */
  whenHeldOpen(listener: () => void): void;
  /** Fails the ask with `reason`. A handler that has not started never will. */
  cancel(reason: unknown): void;
  /** Takes the ask out of its mailbox, unless its handler has started. Absent if the actor is not local. */
  withhold?(): void;
  /** Returns a withheld ask to the end of its mailbox, even if that is full. A stop of the actor does so too. */
  restore?(): void;
}

/**
 * Delivers a tell. `settled` is called once, when the mailbox accepts or refuses the message; synchronously if there is
 * room. An undelivered message is not a dead letter here, because its sender is notified.
 */
export function offerTo(
  ref: ActorRef<AnyMessage>,
  message: AnyMessage,
  settled: (result: SendResult) => void,
  origin?: TellOrigin,
): void {
  const cell = cellOf(ref);
  if (cell !== undefined) offer(cell, message, settled, origin);
  // An actor of another process: its address never rejects.
  else ref.doSend(message, { "~origin": origin } as RelayOptions).then(settled);
}

/** Sends an ask with a timeout of `timeoutMs`. */
export function askActor(
  ref: ActorRef<AnyMessage>,
  message: AnyMessage,
  timeoutMs: number,
  asker: Asker,
  keyMailbox?: KeyMailboxRef,
): OpenAsk {
  const worker = cellOf(ref) === undefined ? PoolAddr.workerFor(ref, message) : ref;
  const cell = cellOf(worker);
  if (cell !== undefined) {
    const asked = new RemoteAsk(cell, message, timeoutMs);
    if (keyMailbox !== undefined) asked.keyMailbox = keyMailbox;
    asked.answerTo(asker.replied, asker.failed);
    asked.trace = probeOf(cell)?.posted();
    submit(cell, message, asked, undefined, asked.trace, worker === ref ? asker.admitted : undefined);
    return asked;
  }
  const stop = new AbortController();
  const options: RemoteAskOptions = { timeout: timeoutMs, signal: stop.signal };
  worker.send(message, options).then(asker.replied, asker.failed);
  return {
    isDone: false,
    hasBegun: true,
    whenHeldOpen: (listener) => listener(),
    cancel: (reason) => stop.abort(reason),
  };
}
