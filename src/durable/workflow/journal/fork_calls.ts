/**
 * Finds the workflows that could make a fork go wrong: a child whose stored outcome the fork would get again, or a
 * caller that has given up on the original.
 * @module
 */

import type { Entry } from "../history/commands.ts";
import { copiedBefore, copyOf } from "../history/fork.ts";
import { type HistoryView, outcomeOf } from "../history/lifecycle.ts";
import type { DurableAddress } from "../history/watcher.ts";
import { isOutgoing } from "./calls.ts";

/** How the original is tied to other workflows. */
export interface ForkCalls {
  /** The calls that are not copied, and that the fork would make with the same key. */
  readonly repeated: readonly RepeatedCall[];
  /** The workflows whose calls have waited for it. */
  readonly callers: readonly DurableAddress[];
  readonly isUndone: boolean;
  /** Its own key, and those of its forks and of the workflows that it has copied from. */
  readonly family: readonly string[];
}

/** A call that a fork would make again. */
export interface RepeatedCall {
  readonly child: DurableAddress;
  /** Whether the fork begins with it. */
  readonly isFirst: boolean;
}

/** What the journal of the original knows. `repeated` still has all calls that are not copied. */
export interface StoredCalls extends ForkCalls, Pick<HistoryView, "input" | "scheduledAt"> {
  /** See `Copied.unkept`. */
  readonly unkept: readonly string[];
  /** The whole history as a fork would have it; empty if there are no such calls. */
  readonly entries: readonly Entry[];
}

/** Reads that from the history of the workflow `key`. */
export function storedCalls(key: string, history: HistoryView, from: string | undefined): StoredCalls {
  const { entries, input, scheduledAt, watchers = {}, forks = [] } = history;
  const { position = -1, heard = 0, unkept = [] } = from === undefined ? {} : copiedBefore(history, from);
  const repeated = entries.flatMap((entry, at) => {
    const isLaterCall = at >= heard && isOutgoing(entry) && entry.asked.kind === "call";
    return isLaterCall ? { child: entry.asked.to, isFirst: at === position } : [];
  });
  const originals = entries.flatMap((entry) => "asked" in entry ? entry.asked.copiedFrom ?? [] : []);
  return {
    repeated,
    callers: Object.values(watchers).filter(({ isCall }) => isCall).map(({ kind, key }) => ({ kind, key })),
    isUndone: outcomeOf(history)?.refusal !== undefined,
    family: [...new Set([key, ...originals, ...forks.map(({ to }) => to)])],
    unkept,
    input,
    scheduledAt,
    entries: repeated.length === 0 ? [] : entries.map((entry) => copyOf(entry, key)),
  };
}
