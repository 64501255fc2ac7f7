/**
 * Numbers the send and receive windows in the order of their first use. `outbox/stall_check.ts` learns from these
 * numbers whether an actor has sent to a node before it has received from it.
 * @module
 */

let last = 0;

/** Returns the number for a new window. */
export function nextSerial(): number {
  return ++last;
}
