/**
 * Protects against split brain. After a failover, the pool may have connections to both the former primary and the new
 * one, and both accept writes. The store never returns to a server that it has left.
 *
 * Each server start begins a new _timeline_. Even a clean restart is indistinguishable from a restored copy of the
 * files, which lacks what a running step has written since. A recovery from the crash of one backend also begins a
 * timeline. It keeps the server's start time, so only the WAL replay position reveals it. If the server refuses that
 * position, or reports a false one, the store _falls back_ to the start time: its statements get the last position as a
 * constant, so that all claims stay valid.
 * @module
 */

import { textOf } from "../../base/data/error_text.ts";
import { BACKEND_PID, RECOVERY_END } from "./schema/sql.ts";
import { FORMER_PRIMARY, type StatementFault } from "./store_error.ts";
import { literal } from "./transaction.ts";

/** Where a response came from. */
export interface ResponseOrigin {
  readonly timeline: string | undefined;
  /** The id of the server's process. It is `null` if the statement did not ask for the replay position. */
  readonly backend: string | null | undefined;
}

/**
 * A query that fails unless the server reports where its latest recovery ended. It always fails with one code, because
 * an unknown code would be mistaken for an outage.
 */
export const RECOVERY_PROBE = `do $$ begin perform pg_last_wal_replay_lsn(), pg_is_in_recovery(), pg_backend_pid();
  exception when others then raise feature_not_supported; end $$`;

/** The code with which the probe fails. */
export const PROBE_REFUSED = "0A000";

/** The codes with which a server may refuse a function: unsupported, denied, unavailable, raised or internal. */
const REFUSAL_CODE = /^(0A|42|55000|P0|XX000)/;

/** Matches an error about one of the functions of the probe, in any language. */
const PROBED_FUNCTION = /pg_(last_wal_replay_lsn|is_in_recovery|backend_pid)/;

/** The fault of a statement that has run, but must be repeated, because its replay position cannot be trusted. */
export const FALSE_REPLAY_POSITION: StatementFault = {
  outcome: "again",
  code: undefined,
  cause: "the replay position is false",
};

/**
 * How many backends are remembered. The limit covers a typical pool, and is low enough that a new backend is unlikely
 * to reuse a remembered id.
 */
const BACKENDS_MAX = 20;

/**
 * Tracks the timelines (runs of the database server) seen in responses. Their ids are unordered, so the most recently
 * discovered timeline is the current one.
 */
export class ServerTimelines {
  readonly #onFallback: (why: string) => void;
  #current: string | undefined;
  /** The superseded timelines, and the start times of the superseded servers. */
  readonly #superseded: Set<string | undefined> = new Set();
  /** The SQL constant that stands for the replay position, unless the store follows recoveries. */
  #fixedReplayPosition: string | undefined = "''";
  /** The latest backends of the current server, each with the timeline that it has reported. */
  readonly #timelineByBackend: Map<string, string> = new Map();

  /** `onFallback` is called once, when the store stops following recoveries. */
  constructor(onFallback: (why: string) => void) {
    this.#onFallback = onFallback;
  }

  /** The most recently discovered timeline. */
  get current(): string | undefined {
    return this.#current;
  }

  /** Whether statements read the server's replay position. */
  get followsRecoveries(): boolean {
    return this.#fixedReplayPosition === undefined;
  }

  /**
   * Makes statements read the replay position, so that each crash recovery begins a new timeline. Call it before the
   * first statement that reads a timeline.
   */
  followRecoveries(): void {
    this.#fixedReplayPosition = undefined;
  }

  /**
   * Returns the text to send for a statement. After a fallback, the function calls are removed, because a revoked
   * function fails even in a branch that is not taken.
   */
  adapt(text: string): string {
    if (this.#fixedReplayPosition === undefined) return text;
    return text.replaceAll(RECOVERY_END, this.#fixedReplayPosition).replaceAll(BACKEND_PID, "null");
  }

  /** Whether `timeline` has been superseded by a server restart or failover. */
  isSuperseded(timeline: string | undefined): boolean {
    return this.#superseded.has(timeline);
  }

  /**
   * Records the origin of a response. Returns a fault if the response must not be used.
   *
   * @param before The timeline that was current when the statement was sent.
   */
  follow({ timeline, backend }: ResponseOrigin, before: string | undefined): StatementFault | undefined {
    if (timeline === undefined) return undefined;
    if (typeof backend === "string") {
      if (this.#isFalsePosition(timeline, backend, before)) {
        this.#fallBack("pg_last_wal_replay_lsn() has changed its result without a recovery");
      }
      if (!this.followsRecoveries) return FALSE_REPLAY_POSITION;
    }
    if (this.isSuperseded(timeline) || this.#superseded.has(startTimeOf(timeline))) {
      const cause = new Error(
        "the connection leads to a former primary, which another server has replaced. " +
          "Shut it down, or restart this process if that server is to be the primary again",
      );
      return { outcome: "misdirected", code: FORMER_PRIMARY, cause };
    }
    // Forget old backends only while the timeline is stable. A false replay position is detected when one backend
    // reports two positions, so while it keeps changing, every backend of the pool must be remembered.
    if (timeline !== this.#current) this.#advanceTo(timeline);
    else if (this.#timelineByBackend.size > BACKENDS_MAX) {
      this.#timelineByBackend.delete(this.#timelineByBackend.keys().next().value!);
    }
    // Do not record a backend that reports no position. It may belong to a standby, whose backends survive its
    // promotion and then report their first position, which would look like a false one.
    if (typeof backend === "string" && replayPositionOf(timeline) !== "") {
      this.#timelineByBackend.set(backend, timeline);
    }
    return undefined;
  }

  /** Falls back if `fault` says that the server refuses the replay position. The statement can then be repeated. */
  fallsBackAfter(fault: StatementFault): boolean {
    const { outcome, cause } = fault;
    if (outcome !== "failed" || !(cause instanceof Error) || !PROBED_FUNCTION.test(cause.message)) return false;
    this.fallBackAfterRefusal(fault);
    return true;
  }

  /** Falls back, because the server has refused the replay position with `fault`. */
  fallBackAfterRefusal({ cause }: StatementFault): void {
    this.#fallBack(`the store cannot read the server's replay position: ${textOf(cause)}`);
  }

  /**
   * Whether a reported replay position cannot be real. A recovery ends every backend, so no backend sees two positions,
   * and an earlier position never comes back.
   */
  #isFalsePosition(timeline: string, backend: string, before: string | undefined): boolean {
    if (this.#current === undefined || timeline === this.#current) return false;
    const hasComeBack = this.isSuperseded(timeline) && before === this.#current;
    const hasChanged = (this.#timelineByBackend.get(backend) ?? timeline) !== timeline;
    return isSameStart(timeline, this.#current) && (hasChanged || hasComeBack);
  }

  #advanceTo(timeline: string): void {
    const previous = this.#current;
    this.#current = timeline;
    if (previous === undefined) return;
    this.#superseded.add(previous);
    if (isSameStart(timeline, previous)) return;
    this.#superseded.add(startTimeOf(previous));
    this.#timelineByBackend.clear();
  }

  #fallBack(why: string): void {
    if (!this.followsRecoveries) return;
    this.#fixedReplayPosition = literal(replayPositionOf(this.#current ?? ""));
    this.#onFallback(why);
  }
}

/** Whether the statement `text` may have failed because of the replay position. Only the probe can tell. */
export function mayBePositionRefusal(text: string, { code = "" }: StatementFault): boolean {
  return REFUSAL_CODE.test(code) && text.includes(RECOVERY_END);
}

function startTimeOf(timeline: string): string {
  return timeline.split(" ")[0]!;
}

function replayPositionOf(timeline: string): string {
  return timeline.slice(startTimeOf(timeline).length + 1);
}

function isSameStart(one: string, other: string): boolean {
  return startTimeOf(one) === startTimeOf(other);
}
