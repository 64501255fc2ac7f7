/**
 * The probe that finds a cycle of tells through several nodes; see `CONTROL_PROBE` in `proto/envelope.proto`.
 * @module
 */

import { WireError } from "./wire_error.ts";

/** Says that a mailbox holds back tells. It travels from receivers to their senders. */
export interface CycleProbe {
  /** Identifies the mailbox that has begun the search, and its turn. */
  readonly id: number;
  /** Orders the probes that meet at an actor, of which only the highest is passed on. */
  readonly rank: number;
  /** The number of the channel through which the probe has left that mailbox. */
  readonly via: number;
  /** The first actors on the probe's way. Each waits for the one before it. */
  readonly path: readonly string[];
  /** Whether the server has paused reading the connection, so that the tells to its other actors wait too. */
  readonly isPaused?: boolean;
}

/** Encodes a probe as the payload of a frame. */
export function encodeProbe(probe: CycleProbe): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(probe));
}

/**
 * Decodes the payload of a frame.
 *
 * @throws {WireError} When the payload is no probe.
 */
export function decodeProbe(payload: Uint8Array): CycleProbe {
  try {
    const { id, rank, via, path, isPaused } = JSON.parse(new TextDecoder().decode(payload));
    const isValid = [id, rank, via].every(Number.isFinite) && path.every((name: unknown) => typeof name === "string");
    if (isValid) return { id, rank, via, path, isPaused: isPaused === true };
  } catch {
    // The error below says all that the peer's author needs.
  }
  throw new WireError("malformed", "Invalid probe: expected JSON with id, rank, via and path");
}
