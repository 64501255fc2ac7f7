/**
 * Finds the workflows that could make a fork go wrong: a child whose stored outcome the fork would get again, or a
 * caller that has given up on the original. `code/fork_replay.ts` completes the result with a trial replay.
 * @module
 */

import type { Command, Entry, OutgoingCommand } from "../history/commands.ts";
import { copiedBefore, copyOf } from "../history/fork.ts";
import type { ForkRisk } from "../history/fork_risks.ts";
import { type HistoryView, outcomeOf, roundOf } from "../history/lifecycle.ts";
import type { DurableAddress } from "../history/watcher.ts";
import { isOutgoing } from "./calls.ts";

/** The callers and children of the workflow that is being forked. The optional fields need a copied history. */
export interface ForkCalls {
  /** The calls that are not copied, and that the fork would make to the same child. */
  readonly repeated: readonly RepeatedCall[];
  /** The workflows that called the original workflow. */
  readonly callers: readonly DurableAddress[];
  readonly isUndone: boolean;
  /** The keys of the original workflow, its forks, and the workflows that it was forked from. */
  readonly family: readonly string[];
  /** The encoded `match` of each copied `receive` whose `match` the key of the fork changes. */
  readonly matches?: readonly { readonly name: string; readonly text: string | undefined }[] | undefined;
  /** The names of the copied starts whose input a deployment has changed. */
  readonly outdatedStarts?: readonly string[] | undefined;
  readonly risks?: readonly ForkRisk[] | undefined;
}

/** A call that a fork would make again. */
export interface RepeatedCall {
  readonly child: DurableAddress;
  /** Whether this call is the command from which the fork runs. */
  readonly isFirst: boolean;
}

/** What the journal knows of a fork before the trial replay. */
export interface StoredForkFacts
  extends
    Pick<ForkCalls, "callers" | "isUndone" | "family">,
    Pick<HistoryView, "input" | "meta" | "scheduledAt" | "endedAt"> {
  /** See `CopiedHistory.unkept`. */
  readonly unkept: readonly string[];
  /** The entries that the trial replay needs, as a fork would copy them. */
  readonly entries: readonly Entry[];
  /** The commands that the fork copies. */
  readonly copied: readonly Command[];
  /** The starts, calls, tells and cancels of workflows that the fork does not copy. */
  readonly later: readonly UncopiedCommand[];
  /** When the command from which the fork runs was stored. */
  readonly forkedAt: number | undefined;
  /** Whether the original has called `again()`, which has erased its earlier commands. */
  readonly hasEarlierRounds: boolean;
}

/** A command for another workflow that a fork does not copy. */
export interface UncopiedCommand {
  readonly command: OutgoingCommand;
  /** Whether the fork runs from this command. */
  readonly isFirst: boolean;
  /** `"reverted"` if the command was rejected or undone, and `"open"` if the original has ended before its outcome. */
  readonly state: "open" | "done" | "reverted";
  /** When the command was stored. */
  readonly askedAt: number | undefined;
}

/** Collects the callers and children that matter when the workflow `key` is forked from the command `from`. */
export function collectForkFacts(key: string, history: HistoryView, from: string | undefined): StoredForkFacts {
  const { entries, input, meta, scheduledAt, endedAt, watchers = {}, forks = [] } = history;
  const { position = -1, heard = 0, unkept = [] } = from === undefined ? {} : copiedBefore(history, from);
  const states = commandStatesOf(history);
  const later = entries.flatMap((entry, at): UncopiedCommand | [] => {
    if (at < heard || !isForWorkflow(entry)) return [];
    const state = states.get(entry.asked.name) ?? "open";
    return { command: entry.asked, askedAt: entries[at]!.at, isFirst: at === position, state };
  });
  // Changed code may make a call at a later point than the original did. So if the original has any call that the fork
  // does not copy, the trial replay gets the whole history.
  const hasCalls = later.some(({ command }) => command.kind === "call");
  const end = hasCalls ? entries.length : Math.max(heard, entries.findLastIndex(isForWorkflow) + 1);
  const replayed = entries.slice(0, end).map((entry) => copyOf(entry, key));
  const originals = entries.flatMap((entry) => "asked" in entry ? entry.asked.copiedFrom ?? [] : []);
  return {
    callers: Object.values(watchers).filter(({ isCall }) => isCall).map(({ kind, key }) => ({ kind, key })),
    isUndone: outcomeOf(history)?.refusal !== undefined,
    family: [...new Set([key, ...originals, ...forks.map(({ to }) => to)])],
    unkept,
    input,
    meta,
    scheduledAt,
    endedAt,
    entries: replayed,
    copied: replayed.slice(0, heard).flatMap((entry) => "asked" in entry ? entry.asked : []),
    later,
    forkedAt: entries[Math.max(position, 0)]?.at,
    hasEarlierRounds: roundOf(history) > 0,
  };
}

/** Whether a command is meant for a workflow, and not for an actor. */
function isForWorkflow(entry: Entry): entry is { readonly asked: OutgoingCommand } {
  if (!isOutgoing(entry)) return false;
  return entry.asked.kind !== "tell" || entry.asked.toWorkflow === true;
}

/** The state of each command that has an outcome, by its name. */
function commandStatesOf({ entries, undone }: HistoryView): Map<string, UncopiedCommand["state"]> {
  const states = new Map<string, UncopiedCommand["state"]>();
  for (const entry of entries) {
    if ("settled" in entry) states.set(entry.settled.name, entry.settled.refusal === undefined ? "done" : "reverted");
  }
  for (const name of undone) states.set(name, "reverted");
  return states;
}
