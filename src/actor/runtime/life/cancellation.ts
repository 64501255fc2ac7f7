/**
 * Lets the cancellation of an actor's streams reach their sources before the actor restarts. Otherwise the new instance
 * would find a source still locked, or a late `cancel` would end the subscription that it has just made.
 *
 * A pipe does not tell when its source is cancelled, so the wait is a fixed number of microtasks. It must stay short,
 * because the actor misses what is published meanwhile: a turn of the event loop would lose a whole burst.
 * `tests/restarts/` shows the effect of any change.
 * @module
 */

import type { StreamPump } from "../running/stream_pump.ts";
import { ignore } from "../../../base/waiting/ignore.ts";
import type { Cell } from "./cell.ts";

/** The `cancel()` of a plain stream settles within this many microtasks on Deno, Node.js and Bun. */
const PLAIN_MICROTASKS = 2;

/** The wait for any other stream. It suffices for six transforms on Deno, four on Node.js and three on Bun. */
const PIPE_MICROTASKS = 12;

/** The cancellation of the streams of one incarnation. */
export class Cancellation {
  /** Whether it may not have reached all sources yet. */
  isPending = true;

  /** `cancels` are the results of `cancel()` calls that were made in the current microtask. */
  constructor(cancels: readonly Promise<void>[]) {
    this.#countDown(cancels);
  }

  async #countDown(cancels: readonly Promise<void>[]): Promise<void> {
    let unsettled = cancels.length;
    for (const cancel of cancels) cancel.then(() => unsettled--, ignore("The stream reports the error of its source"));
    let passed = 0;
    for (; passed < PLAIN_MICROTASKS; passed++) await undefined;
    if (unsettled > 0) { for (; passed < PIPE_MICROTASKS; passed++) await undefined; }
    this.isPending = false;
  }
}

/** Makes the next restart of an actor wait for the streams that the end of its incarnation has just cancelled. */
export function recordCancellation(cell: Cell, streams: readonly StreamPump<unknown>[]): void {
  if (streams.length === 0) return;
  const cancels = streams.flatMap(({ cancelled }) => cancelled ?? []);
  if (cancels.length > 0) addCancellation(cell, new Cancellation(cancels));
}

/** Makes the next restart of an actor wait for a cancellation, its own or a descendant's. */
export function addCancellation(cell: Cell, cancellation: Cancellation): void {
  if (isCancelling(cell)) cell.loop.requests.cancellations!.push(cancellation);
  else cell.loop.requests.cancellations = [cancellation];
}

/** Whether a restart of the actor must wait for a cancellation. Forgets those that are over. */
export function isCancelling({ loop }: Cell): boolean {
  const cancellations = loop.control?.cancellations;
  if (cancellations === undefined) return false;
  while (cancellations.at(-1)?.isPending === false) cancellations.pop();
  return cancellations.length > 0;
}

/** Resolves when no member of a group has a pending cancellation. They share one wait, however many they are. */
export async function waitForCancellations(members: readonly Cell[]): Promise<void> {
  for (const member of members) while (isCancelling(member)) await undefined;
}
