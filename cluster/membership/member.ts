/**
 * Member records, and the rules for which of two records wins.
 * @module
 */

import type { NodeStatus } from "../../src/actor/spi.ts";
/** All statuses. At the same incarnation, a later one overrides an earlier one. */
export const STATUSES: readonly NodeStatus[] = ["up", "suspect", "down", "left"];

export type { NodeStatus };

/**
 * What became of one run of a node:
 *
 * - `"alive"`: it is up or suspect;
 * - `"ended"`: it has left, or its process has ended (its port refuses connections, another node has its address, or it
 *   has restarted);
 * - `"silent"`: it has stopped responding, but may still be running, for example behind a partition;
 * - `"unknown"`: this node has never heard of it, or has forgotten it.
 */
export type Liveness = "alive" | "ended" | "silent" | "unknown";

/**
 * A record of a member. The records of one member are ordered, and every node keeps the highest, so all nodes converge
 * regardless of the order of delivery.
 */
export interface MemberRecord {
  /** The name of the node. */
  readonly id: string;
  /** Identifies one run of the node. Chosen at random on each start. */
  readonly uid: number;
  /** The advertised address, as `"host:port"`. */
  readonly addr: string;
  /** Raised only by the member itself, to refute reports about it (SWIM, section 4.2). */
  readonly incarnation: number;
  /** The reported status. */
  readonly status: NodeStatus;
  /** The version of its directory: how many changes it has seen. Only the member itself raises it. */
  readonly version: number;
  /** Only in transit: how long the member has been gone. Nodes store a local timestamp instead. */
  readonly goneMs?: number;
  /** Only in transit: an operator has asked to forget the member. */
  readonly isForgotten?: boolean;
}

/**
 * Whether `update` overrides `known`, two records of the same id: first the uid counts, then the incarnation, then the
 * status (SWIM, section 4.2, the table of "suspect" and "alive"; a higher incarnation also overrides "down", so that a
 * member that was only unreachable can come back).
 *
 * The version of the directory plays no part: it is merged by itself, see {@linkcode withVersion}.
 */
export function overrides(update: MemberRecord, known: MemberRecord): boolean {
  if (update.uid !== known.uid) return update.uid > known.uid;
  if (update.incarnation !== known.incarnation) return update.incarnation > known.incarnation;
  return rank(update.status) > rank(known.status);
}

/** Whether a member is up or suspect. */
export function isAlive({ status }: MemberRecord): boolean {
  return status === "up" || status === "suspect";
}

/**
 * Returns `record` with the higher of the two directory versions, if uid and incarnation match. A member refutes a
 * false version by raising its incarnation, so versions from other incarnations are ignored.
 */
export function withVersion(record: MemberRecord, other: MemberRecord): MemberRecord {
  if (other.uid !== record.uid || other.incarnation !== record.incarnation) return record;
  if (other.version <= record.version) return record;
  return { ...record, version: other.version };
}

function rank(status: NodeStatus): number {
  return STATUSES.indexOf(status);
}
