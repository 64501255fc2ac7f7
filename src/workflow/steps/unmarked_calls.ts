/**
 * A call is _unmarked_ if it has neither the option `irreversible` nor an undo. If its child runs an irreversible step,
 * only the author knows whether that is a shipment, which should keep the earlier steps, or a mail, which should not.
 * So an undo that `irreversible: true` would have prevented is held. The operator decides once for each kind of child,
 * and the decision lasts for the run.
 * @module
 */

import type { Warning } from "../api/warning.ts";
import type { Step } from "../code/pending.ts";
import type { Settlement } from "../history/commands.ts";
import { type ChildDecisions, keptSteps } from "../history/irreversible.ts";

/** Only the first calls of each kind of child are checked for advice, because each check reads all steps. */
const ADVISED_CALLS_MAX = 20;

/** Whether the current code leaves open what an irreversible effect of this call's child means. */
function isUnmarked({ command, policy, undo }: Step): boolean {
  return !command.isIrreversible && policy.irreversible !== false && undo === undefined;
}

/** The unmarked calls of one history whose children have had an irreversible effect. */
export class UnmarkedCalls {
  readonly #decisions: Map<string, ChildDecisions[string]>;
  /** The names of the calls, by the kind of their child. */
  readonly #calls: Map<string, Set<string>> = new Map();
  /** Caches the steps whose undo those calls contradict, by the kind of their child. */
  readonly #contradicted: Map<string, ReadonlySet<string>> = new Map();
  #steps: ReadonlyMap<string, Step> = new Map();

  constructor(decisions: ChildDecisions = {}) {
    this.#decisions = new Map(Object.entries(decisions));
  }

  /** Adds the call with this outcome if it is unmarked. Returns the kind of its child if the call may need advice. */
  add({ name }: Settlement, steps: ReadonlyMap<string, Step>): string | undefined {
    const call = steps.get(name);
    if (call?.command.kind !== "call" || !isUnmarked(call)) return undefined;
    const child = call.command.to.kind;
    this.#steps = steps;
    const calls = this.#calls.get(child) ?? new Set();
    this.#calls.set(child, calls.add(name));
    this.#contradicted.delete(child);
    return calls.size <= ADVISED_CALLS_MAX ? child : undefined;
  }

  /** Discards the calls before a replay, whose code may mark them. */
  forgetCalls(): void {
    this.#calls.clear();
    this.#contradicted.clear();
    this.#steps = new Map();
  }

  /** The names of the steps that would be kept if the calls of this kind of child were irreversible. */
  contradictedBy(child: string): ReadonlySet<string> {
    let names = this.#contradicted.get(child);
    if (names === undefined) {
      const calls = this.#calls.get(child)!;
      names = keptSteps(this.#steps.values().map(({ command }) => command).toArray(), ({ name }) => calls.has(name));
      this.#contradicted.set(child, names);
    }
    return names;
  }

  /** Returns `"keep"` if the step must not be undone, or the kinds of children that await a decision, if any. */
  doubtsAbout(step: string): "keep" | string[] | undefined {
    const children = this.#calls.keys().filter((child) => this.contradictedBy(child).has(step)).toArray();
    if (children.some((child) => this.#decisions.get(child) === "keep")) return "keep";
    const undecided = children.filter((child) => !this.#decisions.has(child));
    return undecided.length > 0 ? undecided : undefined;
  }

  /** Applies an operator's `skip()` to this run. The history stores the decision with the skip. */
  keep(children: readonly string[]): void {
    for (const child of children) this.#decisions.set(child, "keep");
  }
}

/** The advice for an unmarked call that may come to hold an undo. */
export function unmarkedCallWarning(child: string): Warning {
  const text =
    `Its child "${child}" has run an irreversible step, so a cancellation or a failure would hold the undos ` +
    "of the earlier steps for an operator. Give the call `irreversible: true` to keep those steps, or " +
    "`irreversible: false` to undo them";
  return { text, topic: `unmarked call of ${child}`, isAdvice: true };
}
