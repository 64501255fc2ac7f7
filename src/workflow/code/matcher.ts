/**
 * Names the commands that the code asks for, and matches them against those of the history, in order.
 * @module
 */

import { decodeValue, isEqual } from "../../store/value/workflow_values.ts";
import {
  type Command,
  COMMANDS,
  type Entry,
  type OutgoingCommand,
  type Selector,
  targetOf,
} from "../history/commands.ts";
import { labelOf, numberedName, numberOf } from "../history/names.ts";
import { WAITS_MAX } from "../limits.ts";
import { ForkCommandTargets } from "./fork_names.ts";

/** Builds a command with the given name from the arguments that the current code has passed. */
export type MakeCommand = (name: string) => Command;

/** The options that matter only for the replay of a fork. */
export interface MatcherOptions {
  /** The workflow's own `kind/key`. An execution that only inspects the code has none. */
  readonly entityId?: string | undefined;
  /**
   * Set for the trial replay of `fork()`. It collects, by name, what the code asks for in place of each stored command.
   * A trial replay compares only the names and kinds of commands, and not their `match` or payload.
   */
  readonly trialCommands?: Map<string, Command> | undefined;
}

/**
 * The frames of an error's `stack` within JSON, as lines of a text or as items of a list. They differ between a first
 * execution and a replay, and between builds.
 */
const STACK_FRAMES = /\\n {4}at (?:[^"\\]|\\\\)*|," {4}at [^"]*"/g;

/** Matches the commands of one execution of a workflow's code against its history, and keeps its position there. */
export class HistoryMatcher {
  /** The commands in the history. */
  readonly #storedCommands: Extract<Entry, { asked: Command }>[];
  /** The index of the stored command that the code is expected to issue next. */
  #position = 0;
  /** The use count of each label. Generated names such as `pay#2` are implied by the count, and not listed. */
  readonly #labelCounts: Map<string, number> = new Map();
  /** The entity ids of the child workflows that the code has called. */
  #calledChildren: Set<string> | undefined;
  #copiedTargets: ForkCommandTargets | undefined;
  /** How often the code has called `sleep` or `receive`. */
  #waitCount = 0;
  readonly #options: MatcherOptions;

  constructor(entries: readonly Entry[], options: MatcherOptions = {}) {
    this.#options = options;
    this.#storedCommands = entries.filter((entry) => "asked" in entry);
  }

  /** The command that the code must ask for next; undefined once it has asked for all. */
  get expected(): Command | undefined {
    return this.#storedCommands[this.#position]?.asked;
  }

  /** When the expected command was stored, as Unix time in ms. */
  get expectedAt(): number | undefined {
    return this.#storedCommands[this.#position]?.at;
  }

  /** The commands of the history that the code has not asked for. */
  get missing(): Command[] {
    return this.#storedCommands.slice(this.#position).map(({ asked }) => asked);
  }

  /**
   * Returns a unique command name for a label, by numbering its repetitions, as in `name#2`. A repeated label is not an
   * error, because labels may come from data, such as two order lines for one article.
   */
  unique(name: string): string {
    let count = this.#labelCounts.get(name) ?? (this.#wasNumbered(name) ? 1 : 0);
    let unique = name;
    if (count++ > 0) { while (this.#labelCounts.has(unique = numberedName(name, count))) count++; }
    // Reuse the history's copy of the string, to save memory.
    const storedCommand = this.expected?.name;
    this.#labelCounts.set(name === storedCommand ? storedCommand : name, count);
    return unique;
  }

  /** Whether `unique` has already generated this name for a repeated label. */
  #wasNumbered(name: string): boolean {
    const label = labelOf(name);
    if (label === name) return false;
    const number = numberOf(name);
    return number >= 2 && number <= (this.#labelCounts.get(label) ?? 0) && name === numberedName(label, number);
  }

  /**
   * Returns the next stored command, or a new command if the history has no more. On a mismatch or an exceeded limit,
   * returns the reason to hold the workflow as a string.
   */
  match(kind: Command["kind"], name: string, make: MakeCommand): Command | string {
    const storedCommand = this.expected;
    if (!COMMANDS[kind].delaysEnd && ++this.#waitCount > WAITS_MAX && storedCommand === undefined) {
      return `its code calls sleep() and receive() more than ${WAITS_MAX} times: restart it with again()`;
    }
    if (kind === "call") {
      const target = targetOf(make(name) as OutgoingCommand);
      // A key runs only once, so a second call of the same child is a bug, typically in a retry loop. Put the workflow
      // on hold, because such a loop would catch a `Rejection` and call again.
      if ((this.#calledChildren ??= new Set()).has(target) && storedCommand === undefined) {
        return `its code calls /${target} a second time, but a key runs once: give each call its own key`;
      }
      this.#calledChildren.add(target);
    }
    if (storedCommand === undefined) return this.#copiedTargets?.redirect(make(name)) ?? make(name);
    const { entityId, trialCommands } = this.#options;
    const difference = differenceFrom(
      storedCommand,
      kind,
      name,
      trialCommands === undefined ? make : () => storedCommand,
    );
    if (difference !== undefined) return difference;
    trialCommands?.set(name, make(name));
    if (storedCommand.copiedFrom !== undefined) {
      (this.#copiedTargets ??= new ForkCommandTargets(entityId)).note(make(name), storedCommand);
    }
    this.#position++;
    return storedCommand;
  }

  /**
   * Returns the reason to hold the workflow if a stored step has become a transaction, or the reverse. Either change
   * could repeat a write.
   */
  changeOfStep(name: string, isTransaction: boolean): string | undefined {
    const storedCommand = this.expected;
    if (
      storedCommand?.kind !== "step" || storedCommand.name !== name ||
      (storedCommand.isTransaction ?? false) === isTransaction
    ) return;
    const [now, before] = isTransaction ? ["transaction()", "step()"] : ["step()", "transaction()"];
    return `its code runs "${name}" with ${now}, where it used ${before} before: give the new code a new version`;
  }

  /** Frees the name tables. No command may be issued afterwards. */
  releaseNames(): void {
    this.#labelCounts.clear();
    this.#calledChildren = undefined;
  }

  releaseHistory(): void {
    this.#storedCommands.length = 0;
  }
}

function differenceFrom(
  storedCommand: Command,
  kind: Command["kind"],
  name: string,
  make: MakeCommand,
): string | undefined {
  if (storedCommand.name !== name || storedCommand.kind !== kind) {
    return `its code asks for "${name}", where it asked for "${storedCommand.name}" before`;
  }
  if (storedCommand.kind === "receive" && !isEqual(storedCommand.match, (make(name) as Selector).match)) {
    return `its code asks for "${name}" with another match than before`;
  }
  if (!("to" in storedCommand) || matchesStoredPayload(storedCommand, make(name) as OutgoingCommand)) return undefined;
  return `its code asks for "${name}" with ${kind === "tell" ? "another message" : "other input"} than before: ` +
    "get values that vary, such as performance.now(), from a step, " +
    "and give code that sends something else a new version";
}

/** Whether a command's payload matches the stored one. Cancels and commands copied into a fork always match. */
function matchesStoredPayload(stored: Command & OutgoingCommand, wanted: OutgoingCommand): boolean {
  return stored.kind === "cancel" || stored.copiedFrom !== undefined || hasSamePayload(stored, wanted);
}

/** Whether two commands have the same input or message, apart from the stacks of errors. */
export function hasSamePayload(stored: OutgoingCommand, { text }: OutgoingCommand): boolean {
  if (stored.text === text) return true;
  if (stored.text?.replace(STACK_FRAMES, "") === text?.replace(STACK_FRAMES, "")) return true;
  return isEqual(decodeValue(stored.text), decodeValue(text));
}
