/**
 * Decides whether a restart of the server has provably lost nothing. `restarts.ts` gathers the facts.
 *
 * Only a clean shutdown is a proof. After a crash, the server looks exactly like a copy of its disk from a moment
 * earlier. No node could miss what such a copy lacks, such as a row that a running step has just written.
 * @module
 */

import { RESTART_VOTES } from "../../common/limits.ts";

/** What a node remembers of its last confirmed heartbeat. */
export interface LastBeat {
  /** The run of the server that has stored it. */
  readonly run: string;
  /** Its time on the server, in seconds. */
  readonly at: number;
  /** A value that only a clean restart of that server keeps; undefined if the server does not tell. */
  readonly lineage: string | undefined;
}

/** What a node finds on a new run of the server. */
export interface Restart {
  /** The run that the node has used until now. */
  readonly after: string;
  readonly lineage: string | undefined;
  /** Whether the run began by replaying the log, as after a crash, from a backup or as a standby. */
  readonly hasRecovered: boolean;
  /** The time of the node's heartbeat that was stored when the run began, if that is still there. */
  readonly beatAt: number | undefined;
}

/** Whether the server has started from the files that the run before it left in a clean shutdown. */
export function isCleanRestart(last: LastBeat, restart: Restart): boolean {
  const isSameServer = last.lineage !== undefined && restart.lineage === last.lineage;
  // A copy from an earlier shutdown is clean too. A later heartbeat is one whose answer was lost.
  const hasLastRun = last.run === restart.after && restart.beatAt !== undefined && restart.beatAt >= last.at;
  return isSameServer && hasLastRun && !restart.hasRecovered;
}

/** Whether a node has found the same restart clean. One that has left, or gone on without a vote, counts as `no`. */
export type Vote = "yes" | "no" | "pending";

/**
 * Whether the claims hold. All nodes must agree: one may have used a run that the others have missed and that was then
 * rolled back, and its actors may have answered their steps meanwhile.
 */
export function verdictOf(votes: readonly Vote[], waitedMs: number): "keep claims" | "end claims" | "wait" {
  if (votes.every((vote) => vote === "yes")) return "keep claims";
  return votes.includes("no") || waitedMs >= RESTART_VOTES.waitMs ? "end claims" : "wait";
}
