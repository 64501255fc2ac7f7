/**
 * The id of a stored tell, by which its receiver recognizes a repeat.
 * @module
 */

/** Identifies a tell by the position of the turn that sent it, and its index in that turn. */
export interface TellId {
  /** The sender's shard; undefined in a single-shard store. */
  readonly shard?: string;
  readonly position: number;
  readonly n: number;
}

/** A unique string for a tell. */
export function idOf({ shard = "", position, n }: TellId): string {
  return `${position}.${n}${shard}`;
}
