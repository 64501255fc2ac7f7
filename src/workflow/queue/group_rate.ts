/**
 * Sliding-window rate limiting for `groupRate`. A window outlives its group's jobs, and all windows share one timer.
 *
 * The groups without a rate of their own share one list of admissions, to which a new `per` of the queue applies
 * immediately. Each other group has a window for its `per`. When a group's `per` changes, its admissions move to the
 * new window, so the change grants no fresh quota, and a day's admissions never fill a window of a second.
 * @module
 */

import type { AnyDurable } from "../../durable/actor/durable_actor.ts";
import { Collection, type RangeOptions } from "../../durable/collection/collection.ts";
import type { GroupRules, GroupRulesState } from "./group_rules.ts";
import { QUEUE_SWEEP_ROWS } from "./limits.ts";
import type { Limits } from "./options.ts";

/** The part of a queue's stored state that {@linkcode GroupRate} uses. */
export interface GroupRateState extends GroupRulesState {
  limits: Limits;
}

/** Identifies the window of a group that has a rate of its own. */
type OwnWindow = [group: string, per: number];

/** When an admission was, and the `per` of its window, which is 0 in the shared list. */
type Filed = [at: number, per: number];

/** Enforces the `groupRate` of one queue by storing each admission until it leaves the sliding window. */
export class GroupRate {
  readonly #queueState: () => GroupRateState;
  readonly #rules: GroupRules;
  /** The group of each admission. Keyed by admission time, not expiry time, so a new `per` applies immediately. */
  readonly #admissions: Collection<[at: number, serial: number], string>;
  /** The number of admissions in the current window, by group. */
  readonly #counts: Collection<string, number>;
  /** Like `#admissions` and `#counts`, for the groups that have a rate of their own. */
  readonly #ownAdmissions: Collection<[expiresAt: number, serial: number], OwnWindow>;
  readonly #ownCounts: Collection<OwnWindow, number>;
  /** Finds the admissions of a group. Those from before format 6 are missing, and expire in their first window. */
  readonly #byGroup: Collection<[group: string, serial: number], Filed>;
  /** The groups with more admissions than one turn can move, and the last serial number that was moved. */
  readonly #moves: Collection<string, number>;

  /** `queueState` returns the stored state of `actor`. */
  constructor(actor: AnyDurable, queueState: () => GroupRateState, rules: GroupRules) {
    this.#queueState = queueState;
    this.#rules = rules;
    this.#admissions = new Collection(actor, "groupAdmissions");
    this.#counts = new Collection(actor, "groupCounts");
    this.#ownAdmissions = new Collection(actor, "ownAdmissions");
    this.#ownCounts = new Collection(actor, "ownCounts");
    this.#byGroup = new Collection(actor, "admissionsByGroup");
    this.#moves = new Collection(actor, "admissionMoves");
  }

  /** The time at which `expire` has work next, or `Infinity`. */
  get nextExpiry(): number {
    if (this.#nextMove !== undefined) return 0;
    const [oldest] = this.#admissions.range({ limit: 1 });
    const [own] = this.#queueState().hasHadOwnRates ? this.#ownAdmissions.range({ limit: 1 }) : [];
    return Math.min((oldest?.[0][0] ?? Infinity) + this.#perMs, own?.[0][0] ?? Infinity);
  }

  /** Returns the `groupRate` that is in force for a group. */
  rateOf(group: string): Limits["groupRate"] {
    return this.#rules.of(group)?.groupRate ?? this.#queueState().limits.groupRate;
  }

  /** Loads the rules and the counts of many groups, with one read for each collection. */
  load(groups: readonly string[]): void {
    this.#rules.load(groups);
    if (this.#queueState().limits.groupRate !== undefined) this.#counts.getMany(groups);
    if (this.#nextMove !== undefined) this.#moves.getMany(groups);
    const windows = groups.map((group): OwnWindow => [group, this.#ownPerOf(group)]).filter(([, per]) => per > 0);
    if (windows.length > 0) this.#ownCounts.getMany(windows);
  }

  /** Whether the rate limit of a group allows another admission. */
  allows(group: string): boolean {
    const rate = this.rateOf(group);
    if (rate === undefined) return true;
    if (this.#nextMove !== undefined && this.#moves.get(group) !== undefined) return false;
    const shared = rate.per === this.#perMs ? this.#counts.get(group) : 0;
    const own = this.#ownPerOf(group) > 0 ? this.#ownCounts.get([group, rate.per]) : 0;
    return (shared ?? 0) + (own ?? 0) < rate.count;
  }

  /** Records an admission. `serial` must be unique, to distinguish admissions with the same time. */
  add(group: string, at: number, serial: number): void {
    const per = this.#ownPerOf(group);
    this.#byGroup.set([group, serial], [at, per]);
    if (per === 0) {
      this.#admissions.set([at, serial], group);
      addTo(this.#counts, group, 1);
    } else {
      this.#ownAdmissions.set([at + per, serial], [group, per]);
      addTo(this.#ownCounts, [group, per], 1);
    }
  }

  /** Moves a batch of a group's admissions to the window of its current rule. `expire` moves the others. */
  move(group: string, afterSerial = 0): void {
    const rows = this.#byGroup.range({ prefix: [group], after: [group, afterSerial], limit: QUEUE_SWEEP_ROWS });
    for (const [[, serial], filed] of rows) {
      this.#remove(group, serial, filed);
      this.add(group, filed[0], serial);
    }
    if (rows.length < QUEUE_SWEEP_ROWS) this.#moves.delete(group);
    else this.#moves.set(group, rows.at(-1)![0][1]);
  }

  /** Deletes a batch of expired admissions, and returns the groups whose rates may have room again. */
  expire(now: number): string[] {
    // Moves come first, because an admission that has expired in its old window may still count in the new one.
    const move = this.#nextMove;
    if (move !== undefined) {
      this.move(...move);
      return [move[0]];
    }
    const shared = this.#admissions.range(upTo(now - this.#perMs));
    const own = this.#queueState().hasHadOwnRates ? this.#ownAdmissions.range(upTo(now)) : [];
    // Load all counts in one read, instead of one read per group in the loops below.
    this.#counts.getMany(shared.map(([, group]) => group));
    this.#ownCounts.getMany(own.map(([, window]) => window));
    for (const [key, group] of shared) this.#removeShared(key, group);
    for (const [key, window] of own) this.#removeOwn(key, window);
    return [...shared.map(([, group]) => group), ...own.map(([, [group]]) => group)];
  }

  #remove(group: string, serial: number, [at, per]: Filed): void {
    if (per === 0) this.#removeShared([at, serial], group);
    else this.#removeOwn([at + per, serial], [group, per]);
  }

  #removeShared(key: [at: number, serial: number], group: string): void {
    this.#admissions.delete(key);
    this.#byGroup.delete([group, key[1]]);
    addTo(this.#counts, group, -1);
  }

  #removeOwn(key: [expiresAt: number, serial: number], window: OwnWindow): void {
    this.#ownAdmissions.delete(key);
    this.#byGroup.delete([window[0], key[1]]);
    addTo(this.#ownCounts, window, -1);
  }

  /** The `per` of a group's own rate, or 0 if it has none. */
  #ownPerOf(group: string): number {
    return this.#rules.of(group)?.groupRate?.per ?? 0;
  }

  get #nextMove(): [group: string, afterSerial: number] | undefined {
    return this.#queueState().hasHadOwnRates && this.#moves.range({ limit: 1 })[0];
  }

  get #perMs(): number {
    return this.#queueState().limits.groupRate?.per ?? 0;
  }
}

/** The range of the next batch of admissions whose key is not after `time`. */
function upTo(time: number): RangeOptions<[number, number]> {
  return { before: [time, Number.MAX_SAFE_INTEGER], limit: QUEUE_SWEEP_ROWS };
}

function addTo<W extends string | OwnWindow>(counts: Collection<W, number>, window: W, change: number): void {
  const count = (counts.get(window) ?? 0) + change;
  if (count === 0) counts.delete(window);
  else counts.set(window, count);
}
