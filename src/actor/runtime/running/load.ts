/**
 * How much an actor has to do, and whether it can answer at all, for the pools that choose among actors.
 * @module
 */

import { isInLongBackoff } from "../life/long_backoff.ts";
import { openAsksOf } from "../sending/ask.ts";
import { cellOf } from "../sending/sending.ts";
import { concurrentOf } from "./concurrent.ts";

/** The load of an actor that cannot answer now. It is below `Infinity`, because its messages wait and do not fail. */
export const UNREADY: number = Number.MAX_VALUE;

/** The address of a pool, or of an actor in another process, which knows only what this process has sent there. */
export interface Loaded {
  /**
   * Asks without an answer, and tells that the mailbox is not known to have. Infinite if a message would fail now, and
   * {@linkcode UNREADY} if the actor is known to be unable to answer.
   *
   * @ignore
   */
  readonly "~load": number;
  /**
   * An object that all addresses of the actor share, if each lookup creates a new address. `null` while no actor has
   * the name.
   *
   * @ignore
   */
  readonly "~identity"?: object | null;
  /**
   * Tells the members of a group apart, whose addresses all have the same id.
   *
   * @ignore
   */
  readonly "~member"?: string | undefined;
}

/** How many messages an actor has not finished, as far as its address knows. */
export function loadOf(ref: object): number {
  const cell = cellOf(ref);
  if (cell === undefined) return reportedLoadOf(ref);
  if (isInLongBackoff(cell)) return UNREADY;
  // The concurrent work of an ask is also an open ask, and must not count twice.
  const begun = (cell.isBusy ? 1 : 0) + Math.max(openAsksOf(cell), concurrentOf(cell));
  return cell.queued + (cell.mailboxIfAny?.waitingMessages ?? 0) + begun;
}

/** An object that stands for an actor, whichever of its addresses is given. `null` if the address has no actor. */
export function identityOf(ref: Partial<Loaded>): object | null {
  try {
    const identity = ref["~identity"];
    return identity === undefined ? ref : identity;
  } catch {
    return ref; // See `reportedLoadOf`.
  }
}

function reportedLoadOf(ref: Partial<Loaded>): number {
  try {
    return ref["~load"] ?? 0;
  } catch {
    // Behind a user's `Proxy`, the getter cannot read its private fields.
    return 0;
  }
}
