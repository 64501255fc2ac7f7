/**
 * Predicts what the new key of a fork changes, by trial replays of the original's history. A trial replay runs the
 * workflow's code, but none of its steps. A difference that appears under the new key, and not under the old one, is
 * caused by the key. Any other difference is caused by a deployment.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import { encodeValue, isEqual } from "../../store/value/workflow_values.ts";
import { type Command, hasUndo, type OutgoingCommand, type Selector, targetOf } from "../history/commands.ts";
import type { ForkRisk } from "../history/fork_risks.ts";
import { shownName } from "../history/names.ts";
import type { AnyCode, Versions } from "../history/versions.ts";
import type { ForkCalls, RepeatedCall, StoredForkFacts, UncopiedCommand } from "../journal/fork_calls.ts";
import { hasSamePayload } from "./matcher.ts";
import { Replay, type ReplayOptions } from "./replay.ts";

/** What the code has asked for in one trial replay. */
interface TrialReplay {
  /** The commands that the code has asked for in place of the stored ones, by name. */
  readonly commands: ReadonlyMap<string, Command>;
  /** The entity ids of all children that the code has called. */
  readonly called: ReadonlySet<string>;
  /** Whether the code has matched the whole history. */
  readonly isComplete: boolean;
}

/** What the new key changes in the copied commands. */
interface CopyChanges {
  readonly matches: { readonly name: string; readonly text: string | undefined }[];
  readonly outdatedStarts: string[];
  readonly risks: ForkRisk[];
}

type ReplayClocks = Pick<ReplayOptions, "clock" | "storeTime">;

/** Finds what must be checked, and what must be changed in the copy, for a fork to the key `to`. */
export async function forkCalls(
  stored: StoredForkFacts,
  versions: Versions,
  to: string,
  time: ReplayClocks,
): Promise<ForkCalls> {
  const { callers, isUndone, family, entries } = stored;
  if (entries.length === 0) return { callers, isUndone, family, repeated: [] };
  const trials = new Map<string, Promise<TrialReplay>>();
  const trialFor = (key: string): Promise<TrialReplay> => {
    if (!trials.has(key)) trials.set(key, runTrial(stored, versions, key, time));
    return trials.get(key)!;
  };
  const trial = await trialFor(to);
  const { matches, outdatedStarts, risks } = await changesInCopy(stored, trial, trialFor);
  const later = checkLaterCommands(stored, trial, new Set(outdatedStarts));
  const { repeated } = later;
  return { callers, isUndone, family, repeated, matches, outdatedStarts, risks: risks.concat(later.risks) };
}

async function runTrial(
  stored: StoredForkFacts,
  versions: Versions,
  key: string,
  time: ReplayClocks,
): Promise<TrialReplay> {
  const { entries, input, meta, scheduledAt } = stored;
  const commands = new Map<string, Command>();
  const called = new Set<string>();
  const current = versions.codeOf(versions.current);
  const code: AnyCode = (input, context) => {
    const call = (...args: Parameters<typeof context.call>) => {
      called.add(entityIdOf(args[0].name, args[1]));
      return context.call(...args);
    };
    return current(input, { ...context, call: call as typeof context.call });
  };
  const options = { ...time, code, key, input, meta, scheduledAt, onIllegalCall: () => {} };
  const replay = await Replay.run({ ...options, trialCommands: commands }, entries)
    .catch(ignore("A fork is often made for changed code"));
  return { commands, called, isComplete: replay !== undefined };
}

/** Compares each copied command with what the code asks for in the `trial` under the new key. */
async function changesInCopy(
  { copied, family }: StoredForkFacts,
  trial: TrialReplay,
  trialFor: (key: string) => Promise<TrialReplay>,
): Promise<CopyChanges> {
  const changes: CopyChanges = { matches: [], outdatedStarts: [], risks: [] };
  for (const command of copied) {
    const { name } = command;
    const wanted = trial.commands.get(name);
    if (matchesStoredCommand(command, wanted)) continue;
    // Find out whether the new key has caused the difference, by replaying under the old key. In a fork of a fork there
    // are two old keys: a `match` contains the key of the workflow that is being forked, and an input contains the key
    // of the workflow that first sent it.
    const isSameFor = async (key: string) => matchesStoredCommand(command, (await trialFor(key)).commands.get(name));
    const isCausedByKey = await isSameFor(family[0]!) || await isSameFor(command.copiedFrom!);
    if (wanted === undefined) {
      if (isCausedByKey) changes.risks.push({ type: "held", name: shownName(name) });
      break;
    }
    if (!isCausedByKey) {
      // Do not update a `match` that a deployment has changed. The new code would not have received the copied message,
      // so the fork must be put on hold.
      if (command.kind === "start") changes.outdatedStarts.push(name);
    } else if ("to" in command) changes.risks.push({ type: "old-key", child: command.to });
    else changes.matches.push({ name, text: encodeValue((wanted as Selector).match, "the match") });
  }
  return changes;
}

/** Whether the code asks for a stored command, with the same `match`, or with the same payload for a workflow. */
function matchesStoredCommand(stored: Command, wanted: Command | undefined): boolean {
  if (wanted === undefined) return false;
  if (stored.kind === "receive") return isEqual(stored.match, (wanted as Selector).match);
  const isForChild = stored.kind === "start" || (stored.kind === "tell" && stored.toWorkflow);
  return !isForChild || hasSamePayload(stored, wanted as OutgoingCommand);
}

/**
 * Finds the commands after the copied part that would get an old child's stale outcome, or go to a new child instead of
 * the old one.
 */
function checkLaterCommands(
  stored: StoredForkFacts,
  trial: TrialReplay,
  outdatedStarts: ReadonlySet<string>,
): { readonly repeated: RepeatedCall[]; readonly risks: ForkRisk[] } {
  const { forkedAt, hasEarlierRounds } = stored;
  const sent = stored.copied.filter((command) => "to" in command);
  const starts = new Map(sent.filter(({ kind }) => kind === "start").map((start) => [targetOf(start), start.name]));
  // The fork's commands for these workflows are redirected, or have been checked already.
  const checkedTargets = new Set(sent.map(targetOf));
  const startedTargets = new Set(
    stored.later.filter(({ command }) => ["start", "call"].includes(command.kind)).map(({ command }) =>
      targetOf(command)
    ),
  );
  const repeated: RepeatedCall[] = [];
  const risks: ForkRisk[] = [];
  for (const later of stored.later) {
    const { command, isFirst, state } = later;
    const { to: child } = command;
    const wanted = trial.commands.get(command.name) as OutgoingCommand | undefined;
    const start = starts.get(targetOf(command));
    const claimsUndo = mayClaimUndoAgain(later, wanted);
    if (command.kind === "call" && callsSameKey(command, trial, stored.family[0]!)) {
      repeated.push({ child, isFirst });
    } else if (start !== undefined && claimsUndo) {
      const isCertain = wanted !== undefined && !outdatedStarts.has(start);
      risks.push({ type: "claimed-undo", child, isCertain, endedBy: state === "open" ? stored.endedAt : undefined });
    }
    if (wanted === undefined || wanted.to.key === child.key || checkedTargets.has(targetOf(command))) continue;
    checkedTargets.add(targetOf(command));
    if (forkedAt === undefined) continue;
    const isCertain = startedTargets.has(targetOf(command));
    const earlierRoundsUntil = hasEarlierRounds ? later.askedAt : undefined;
    risks.push({ type: "second-child", child, newKey: wanted.to.key, isCertain, forkedAt, earlierRoundsUntil });
  }
  return { repeated, risks };
}

/**
 * Whether the key of a child does not depend on the workflow's key. If the trial replay has failed, a child's key
 * counts as dependent if it contains the original's key.
 */
function callsSameKey(call: OutgoingCommand, { called, isComplete }: TrialReplay, originalKey: string): boolean {
  return called.has(targetOf(call)) || (!isComplete && !call.to.key.includes(originalKey));
}

/** Whether both the original's call and the fork's may have an undo. A child accepts only one such call. */
function mayClaimUndoAgain({ command, state }: UncopiedCommand, wanted: OutgoingCommand | undefined): boolean {
  return hasUndo(command) && state !== "reverted" && hasUndo(wanted ?? command);
}
