/**
 * A dispatcher's view of the admitted jobs, and of the groups that it has in memory.
 *
 * The view never has fewer slots taken than the store: only the dispatcher's own grants take a slot, and a slot counts
 * from before its grant is sent until the store is known to have freed it. A job is in memory only while a limit needs
 * it, so idle jobs cost nothing under `concurrency`, and under `groupLimit` only while their group is in memory.
 * @module
 */

import { isAdmitted, type JobState, type JobVersion, type LenderField } from "../../store/jobs.ts";
import type { GroupRule } from "./group_rules.ts";
import { type JobChange, shortIdOf } from "./messages.ts";
import type { Limits } from "./options.ts";
import { UNLIMITED } from "./overrides.ts";

/** An admitted job. A change replaces the object. */
export interface Holder extends JobVersion, Pick<JobChange, "key" | LenderField> {
  /** The shortened key, by which other jobs name their lenders. */
  readonly id: string;
  readonly state: JobState;
  readonly group: Group;
  /** Whether the job's grant awaits its reply. `version` is then that of the row before the grant. */
  isPending: boolean;
}

/** Counts the slots of a `limit` or `groupLimit`. A job shares its slot with one of the jobs that it has called. */
export class SlotCount {
  taken = 0;
  readonly #ids: Set<string> = new Set();
  /** How many of the jobs name each lender. */
  #sharers: Map<string, number> | undefined;

  /** Whether a job has a slot that it shares with no other. */
  mayShare(id: string | undefined): boolean {
    return id !== undefined && this.#ids.has(id) && !this.#sharers?.has(id);
  }

  add(id: string, lender: string | undefined): void {
    if (!this.mayShare(lender)) this.taken++;
    if (lender !== undefined) (this.#sharers ??= new Map()).set(lender, (this.#sharers.get(lender) ?? 0) + 1);
    this.#ids.add(id);
    if (!this.mayShare(id)) this.taken--;
  }

  remove(id: string, lender: string | undefined): void {
    if (!this.#ids.has(id)) return;
    if (!this.mayShare(id)) this.taken++;
    this.#ids.delete(id);
    if (lender !== undefined) {
      const others = this.#sharers!.get(lender)! - 1;
      if (others === 0) this.#sharers!.delete(lender);
      else this.#sharers!.set(lender, others);
    }
    if (!this.mayShare(lender)) this.taken--;
  }
}

/** A group in memory. */
export class Group {
  readonly name: string;
  readonly holders: Set<Holder> = new Set();
  readonly slots: SlotCount = new SlotCount();
  working = 0;
  /** The group's position in the round-robin order. Lower numbers are served first. */
  turn: number;
  /** The key of the last job that was served, if it had returned from a wait. Its group has then had its turn. */
  lastReturned: string | undefined;
  /** What the rates have counted last. Retries and new jobs take turns. */
  lastCounted: "retry" | "new" | undefined;
  /** Whether `rule`, `isThrottled` and, under a `groupLimit`, all `holders` are known. Until then it gets no slot. */
  isLoaded = false;
  rule: GroupRule | undefined;
  isThrottled = false;

  constructor(name: string, turn: number) {
    this.name = name;
    this.turn = turn;
  }
}

/** Tracks the admitted jobs of one queue, and decides which limits allow a further one. */
export class Slots {
  /** The limits in force. After a change, the holders must be read again. */
  limits: Limits = {};
  readonly groups: Map<string, Group> = new Map();
  readonly holders: Map<string, Holder> = new Map();
  readonly count: SlotCount = new SlotCount();
  /** The rows of the working jobs that ask the rates to count a retry, in the order of their requests. */
  readonly retrying: Map<Holder, JobChange> = new Map();
  working = 0;
  /** How many jobs the workers can run. */
  capacity = 0;
  #turns = 0;

  /** Returns a group, and puts a new one at the back of the round-robin order. */
  group(name: string): Group {
    let group = this.groups.get(name);
    if (group === undefined) this.groups.set(name, group = new Group(name, this.nextTurn()));
    return group;
  }

  nextTurn(): number {
    return ++this.#turns;
  }

  get hasLimit(): boolean {
    return (this.limits.limit ?? UNLIMITED) < UNLIMITED;
  }

  hasGroupLimit(group: Group): boolean {
    return this.groupLimitOf(group) < UNLIMITED;
  }

  groupLimitOf({ rule }: Pick<Group, "rule">): number {
    return rule?.groupLimit ?? this.limits.groupLimit ?? Infinity;
  }

  hasRate({ rule }: Group): boolean {
    return (this.limits.rate ?? this.limits.groupRate ?? rule?.groupRate) !== undefined;
  }

  /** Whether a further job may work. Jobs beyond a lowered `limit` obey it as they would a `concurrency`. */
  get mayWork(): boolean {
    const { limit = Infinity, concurrency = this.count.taken > limit ? limit : Infinity } = this.limits;
    return this.working < Math.min(concurrency, this.capacity);
  }

  /** Whether `limit` allows a job with this lender. */
  hasSlotFor(lender: string | undefined): boolean {
    return this.count.taken < (this.limits.limit ?? Infinity) || this.count.mayShare(lender);
  }

  /** Whether a further job of a loaded group may work. */
  mayWorkIn({ rule, working }: Group): boolean {
    const concurrency = rule?.groupConcurrency ?? this.limits.groupConcurrency ?? Infinity;
    return rule?.pausedUntil === undefined && working < concurrency;
  }

  /** Whether a loaded group allows a job with this lender to begin. */
  mayBeginIn(group: Group, groupLender?: string): boolean {
    const hasSlot = group.slots.taken < this.groupLimitOf(group) || group.slots.mayShare(groupLender);
    return hasSlot && !group.isThrottled && this.mayWorkIn(group);
  }

  /** Records a job's row in place of any earlier one. Returns its holder, if a limit needs one. */
  put(job: JobChange, isPending = false): Holder | undefined {
    const { key, state, run, version, lender, groupLender } = job;
    const id = shortIdOf(key);
    const earlier = this.holders.get(id);
    if (earlier !== undefined) this.remove(earlier);
    if (!isAdmitted(state)) return undefined;
    const group = this.group(job.group);
    if (state !== "working" && !this.hasLimit && !this.hasGroupLimit(group)) return undefined;
    const holder = { id, key, state: state!, group, run, version, lender, groupLender, isPending };
    this.holders.set(id, holder);
    group.holders.add(holder);
    this.#countWork(holder, 1);
    if (state === "working" && job.isRated && !isPending) this.retrying.set(holder, job);
    // A postponed job keeps a slot only under a limit of 1, so that no later job overtakes it.
    if (state !== "aside" || this.limits.limit === 1) this.count.add(id, lender);
    if (state !== "aside" || this.groupLimitOf(group) === 1) group.slots.add(id, groupLender);
    return holder;
  }

  remove(holder: Holder): void {
    const { id, group, lender, groupLender } = holder;
    this.holders.delete(id);
    group.holders.delete(holder);
    this.#countWork(holder, -1);
    this.retrying.delete(holder);
    this.count.remove(id, lender);
    group.slots.remove(id, groupLender);
  }

  /** Forgets a group, unless a limit of the whole queue counts one of its jobs. Returns whether it did. */
  forget(group: Group): boolean {
    if (this.isNeeded(group)) return false;
    for (const holder of group.holders) this.remove(holder);
    return this.groups.delete(group.name);
  }

  isNeeded({ working, holders }: Group): boolean {
    return working > 0 || (this.hasLimit && holders.size > 0);
  }

  #countWork({ state, group }: Holder, change: 1 | -1): void {
    if (state !== "working") return;
    this.working += change;
    group.working += change;
  }
}
