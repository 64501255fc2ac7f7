/**
 * Matches the commands of a fork with those that were copied from its original, although their keys differ.
 * @module
 */

import { optional } from "../../keyed/optional.ts";
import { decodeValue, isEqual } from "../../store/value/workflow_values.ts";
import { type Command, type JoinedStart, type OutgoingCommand, targetOf } from "../history/commands.ts";
import { labelOf } from "../history/names.ts";
import type { DurableAddress } from "../history/watcher.ts";

/**
 * Translates a label in the fork `key` to the label of the copied command `known`, if they differ only by key. Labels
 * often contain the workflow's key, as with `call(Parcels, key)`, and copied ones have the original's.
 */
export function labelInFork(label: string, key: string, known: Command | undefined): string {
  if (known?.copiedFrom === undefined || known.copiedFrom === key || known.name === label) return label;
  const { name } = known;
  const ends = endsOfPrefixes(name, label.split(key), [key, known.copiedFrom]);
  const end = ends.find((end) => end === name.length || end === labelOf(name).length);
  return end === undefined ? label : name.slice(0, end);
}

/** The end positions of those prefixes of `name` that consist of these parts, joined by any of the `keys`. */
function endsOfPrefixes(name: string, [first = "", ...rest]: readonly string[], keys: readonly string[]): number[] {
  const skip = (text: string, at: number): number[] => name.startsWith(text, at) ? [at + text.length] : [];
  let ends = skip(first, 0);
  for (const part of rest) ends = [...new Set(ends.flatMap((at) => keys.flatMap((key) => skip(key + part, at))))];
  return ends;
}

/**
 * Redirects the commands of a fork to the children of its original. The key of a child is often derived from the
 * workflow's own, so the fork's code asks for `2/c` where the copied history has started `1/c`. Whatever it later sends
 * to `2/c` is meant for `1/c`.
 */
export class ForkCommandTargets {
  readonly #targets: Map<string, DurableAddress> = new Map();
  /**
   * Pairs each copied start with the start that the fork's code has requested in its place, keyed by the requested
   * target.
   */
  readonly #starts: Map<string, { readonly wanted: OutgoingCommand; readonly copied: Command & OutgoingCommand }> =
    new Map();
  readonly #self: string | undefined;

  /**
   * `self` is the fork's entity id. Commands that the fork sends to itself are never redirected, because the original
   * has ended.
   */
  constructor(self: string | undefined) {
    this.#self = self;
  }

  /** Records that the target of `wanted` maps to the target of the command copied from the original workflow. */
  note(wanted: Command, copied: Command): void {
    if (!("to" in wanted && "to" in copied)) return;
    const target = targetOf(wanted);
    if (target === this.#self) return;
    this.#targets.set(target, copied.to);
    if (copied.kind === "start") this.#starts.set(target, { wanted, copied });
  }

  /** Redirects a new command to the target of the copied one. */
  redirect(command: Command): Command {
    if (!("to" in command)) return command;
    const to = this.#targets.get(targetOf(command)) ?? command.to;
    const joins = command.kind === "call" ? this.#startJoinedBy(command) : undefined;
    return { ...command, to, ...optional("joins", joins) };
  }

  /** A call joins a copied start if the fork's code has passed the same input to both. */
  #startJoinedBy(call: OutgoingCommand): JoinedStart | undefined {
    const start = this.#starts.get(targetOf(call));
    if (start === undefined || start.copied.isOutdated) return undefined;
    if (!isEqual(decodeValue(start.wanted.text), decodeValue(call.text))) return undefined;
    const { copiedFrom, text } = start.copied;
    return { starter: copiedFrom!, ...optional("input", text === call.text ? undefined : text ?? "") };
  }
}
