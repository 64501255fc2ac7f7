/**
 * The overrides and pauses that are stored for single groups. A queue that has no such rule never reads these rows.
 * @module
 */

import type { AnyDurable } from "../../durable/actor/durable_actor.ts";
import { Collection } from "../../durable/collection/collection.ts";
import { CHORES_PER_TURN_MAX, QUEUE_SHOWN_MAX } from "./limits.ts";
import type { QueueOverrides } from "./options.ts";

/** The overrides and the pause of one group, stored whether or not it has jobs. The field names must not change. */
export interface GroupRule extends Pick<QueueOverrides, "groupLimit" | "groupRate" | "groupConcurrency"> {
  /** The end of the group's pause, in Unix milliseconds, or {@linkcode PAUSED_INDEFINITELY}. */
  readonly pausedUntil?: number;
}

/** How many groups are paused, and how many have overrides. A group can be both. The field names must not change. */
export interface RuleCounts {
  readonly paused: number;
  readonly overridden: number;
}

/** The part of a queue's stored state that {@linkcode GroupRules} uses. The field names must not change. */
export interface GroupRulesState {
  /** Undefined if no group is paused or has overrides. */
  ruleCounts?: RuleCounts | undefined;
  /** Whether a group has ever had a rate of its own. Its window can outlive the rule. */
  hasHadOwnRates?: true;
}

/** The end of a pause that lasts until `resumeQueue`. */
export const PAUSED_INDEFINITELY: number = Number.MAX_SAFE_INTEGER;

/** Stores the {@linkcode GroupRule} of each group of one queue that has one. */
export class GroupRules {
  readonly #queueState: () => GroupRulesState;
  readonly #rules: Collection<string, GroupRule>;
  /** The paused groups, sorted by the end of their pause. */
  readonly #pauses: Collection<[until: number, name: string], string>;

  /** `queueState` returns the stored state of `actor`. */
  constructor(actor: AnyDurable, queueState: () => GroupRulesState) {
    this.#queueState = queueState;
    this.#rules = new Collection(actor, "groupRules");
    this.#pauses = new Collection(actor, "groupPauses");
  }

  get isEmpty(): boolean {
    return this.#queueState().ruleCounts === undefined;
  }

  get hasPauses(): boolean {
    return (this.#queueState().ruleCounts?.paused ?? 0) > 0;
  }

  /** When the next timed pause ends, or `Infinity`. */
  get nextResume(): number {
    const until = this.#firstPauses(1)[0]?.[0] ?? PAUSED_INDEFINITELY;
    return until === PAUSED_INDEFINITELY ? Infinity : until;
  }

  /** The names of the groups with a rule that a status lists, the paused groups first. */
  get listed(): string[] {
    if (this.isEmpty) return [];
    const paused = this.#firstPauses(QUEUE_SHOWN_MAX).map(([, name]) => name);
    const others = this.#rules.range({ limit: QUEUE_SHOWN_MAX }).map(([name]) => name);
    return [...new Set([...paused, ...others])].slice(0, QUEUE_SHOWN_MAX);
  }

  /** Returns a page of the rules, by the names of their groups. */
  page(after: string | undefined, limit: number): [name: string, rule: GroupRule][] {
    return this.isEmpty ? [] : this.#rules.range({ after, limit });
  }

  /** Returns the rule of a group, if it has one. */
  of(name: string): GroupRule | undefined {
    return this.#queueState().ruleCounts && this.#rules.get(name);
  }

  /** Loads the rules of many groups in one read. Each cache miss would otherwise run the turn again. */
  load(names: readonly string[]): void {
    if (!this.isEmpty) this.#rules.getMany(names);
  }

  isPaused(name: string): boolean {
    return this.of(name)?.pausedUntil !== undefined;
  }

  /** Returns the next batch of groups whose pause has ended by the time `now`. */
  dueAt(now: number): string[] {
    return this.#firstPauses(CHORES_PER_TURN_MAX).filter(([until]) => until <= now).map(([, name]) => name);
  }

  /** Stores or removes the rule of a group. */
  set(name: string, rule: GroupRule | undefined): void {
    const queueState = this.#queueState();
    const before = this.of(name);
    if (before?.pausedUntil !== undefined) this.#pauses.delete([before.pausedUntil, name]);
    if (rule?.pausedUntil !== undefined) this.#pauses.set([rule.pausedUntil, name], name);
    if (rule === undefined) this.#rules.delete(name);
    else this.#rules.set(name, rule);
    const recount = (field: keyof RuleCounts): number =>
      (queueState.ruleCounts?.[field] ?? 0) + countsOf(rule)[field] - countsOf(before)[field];
    const counts = { paused: recount("paused"), overridden: recount("overridden") };
    queueState.ruleCounts = counts.paused + counts.overridden === 0 ? undefined : counts;
    if (rule?.groupRate !== undefined) queueState.hasHadOwnRates = true;
  }

  #firstPauses(limit: number): [until: number, name: string][] {
    return this.hasPauses ? this.#pauses.range({ limit }).map(([key]) => key) : [];
  }
}

function countsOf({ pausedUntil, ...overrides }: GroupRule = {}): RuleCounts {
  return { paused: Number(pausedUntil !== undefined), overridden: Number(Object.keys(overrides).length > 0) };
}
