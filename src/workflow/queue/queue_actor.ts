/**
 * The durable actor that stores the limits, pauses and rate windows of one queue.
 * @module
 */

import { type AnyDurable, DurableActor } from "../../durable/actor/durable_actor.ts";
import { HostedKind } from "../../durable/actor/hosted_kind.ts";
import type { TurnContext } from "../../durable/actor/turn/turn_context.ts";
import type { BuiltIn, MessagesHandledBy } from "../../durable/shard/built_ins.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { AuditSchedule } from "./audit.ts";
import type { Dispatcher } from "./dispatcher.ts";
import { GroupRate, type GroupRateState } from "./group_rate.ts";
import { type GroupRule, GroupRules, PAUSED_INDEFINITELY } from "./group_rules.ts";
import {
  type Adopt,
  type GroupSettings,
  type OldJob,
  QUEUE_KIND,
  type QueueSettings,
  type RateVerdict,
} from "./messages.ts";
import { type IndexKey, type Join, type MigrationCursor, OldQueue, type OldQueueState } from "./old_queue.ts";
import type { Limits, QueueOverrides } from "./options.ts";
import { applyPatch, isSameJson, overridesHidingNewLimits, type Patch, withOverrides } from "./overrides.ts";
import { QueueRate, type QueueRateState } from "./queue_rate.ts";
import { queuesIn } from "./shard_queues.ts";

/** The built-in actor kind that implements queues. */
export const QUEUES: BuiltIn = { name: QUEUE_KIND, host: () => new QueueKind() };

/** The queues of one process. */
export class QueueKind extends HostedKind {
  readonly auditSchedule: AuditSchedule = new AuditSchedule();

  constructor() {
    super(QUEUE_KIND, () => new Queue() as unknown as AnyDurable, { isBuiltIn: true, hasPlainData: true });
  }
}

/** The queue actor's state. The field names are stored, so they must not change. */
interface QueueState extends GroupRateState, QueueRateState, OldQueueState {
  /** When a node last sent its limits; undefined until the kind has a queue. */
  limitsAt?: number;
  /** Whether the queue is paused indefinitely. */
  isPaused?: true | undefined;
  /** The end of a timed pause, in Unix milliseconds. It is independent of `isPaused`. */
  pausedUntil?: number;
  /** The last number that was issued to an admission of a group. */
  serial: number;
  /** When the `refill` timer is due; undefined if no group has a rate window in use or a timed pause. */
  refillAt?: number | undefined;
}

/** The reply to `book`. Times are in Unix milliseconds. */
interface Bookings {
  readonly verdicts: readonly RateVerdict[];
  readonly at: number;
  /** When the queue's rate allows the next job. */
  readonly allowedAt: number;
}

/** Any message that the queue actor handles. */
export type QueueMessage = MessagesHandledBy<Queue>;

/** The name of the `wake` timer that ends a timed pause. The name is stored, so it must not change. */
const PAUSE_TIMER = "pause";

/** Stores what operators and deployments have set for a queue, and tells the queue's `Dispatcher` of each change. */
class Queue extends DurableActor<never, QueueState> {
  readonly #rules: GroupRules = new GroupRules(this as unknown as AnyDurable, () => this.state);
  readonly #groupRate: GroupRate = new GroupRate(this as unknown as AnyDurable, () => this.state, this.#rules);
  readonly #rate: QueueRate = new QueueRate(this as unknown as AnyDurable, () => this.state);
  readonly #old: OldQueue = new OldQueue(this as unknown as AnyDurable, () => this.state);

  constructor() {
    super({ limits: {}, serial: 0, rated: 0 });
  }

  // ------------------------------------------------------------------------------------------------ for the dispatcher

  /** The timer that starts the dispatcher in each process that gets the queue's shard. */
  dispatch(_: unknown, ctx: TurnContext): void {
    queuesIn(ctx.host as Shard).dispatcherOf(ctx.key);
  }

  /** Stores the term of a new dispatcher. The reply is undefined if the kind never had a queue. */
  beginTerm({ id }: { id: string }, ctx: TurnContext): QueueSettings | undefined {
    ctx.open("begin a term").term = { kind: ctx.key, id };
    return this.#settings;
  }

  readGroups({ groups }: { groups: readonly string[] }): GroupSettings[] {
    this.#groupRate.load(groups);
    return groups.map((name) => ({ rule: this.#rules.of(name), isThrottled: !this.#groupRate.allows(name) }));
  }

  /** Counts one job of each of the `groups` toward the rates, as far as they allow. */
  book({ groups }: { groups: readonly string[] }, ctx: TurnContext): Bookings {
    const { now } = ctx;
    const { isPaused } = this.#settings!;
    this.#groupRate.load(groups);
    this.#rate.load(groups.length + 1);
    const verdicts = groups.map((group): RateVerdict => {
      if (isPaused || this.#rate.allowedAt > now) return "queue";
      if (this.#rules.isPaused(group) || !this.#groupRate.allows(group)) return "group";
      this.#rate.count(now);
      const groupRate = this.#groupRate.rateOf(group);
      if (groupRate === undefined) return "booked";
      this.#groupRate.add(group, now, ++this.state.serial);
      if (now + groupRate.per < (this.state.refillAt ?? Infinity)) this.#setRefillTimer(now + groupRate.per, ctx);
      return "booked";
    });
    return { verdicts, at: now, allowedAt: this.#rate.allowedAt };
  }

  /** Reads the settings, and the groups with a rule that a status lists. Undefined if the kind never had a queue. */
  look(): { settings: QueueSettings; ruledGroups: string[] } | undefined {
    const settings = this.#settings;
    return settings && { settings, ruledGroups: this.#rules.listed };
  }

  // ------------------------------------------------------------------------------------------------------------ timers

  /** The timer for the end of a timed pause. Earlier formats also set it for the rate. */
  wake(message: unknown, ctx: TurnContext): void {
    this.proceed(message, ctx);
    if ((this.state.pausedUntil ?? Infinity) > ctx.now) return;
    delete this.state.pausedUntil;
    this.#announceSettings(ctx);
  }

  /** The timer for when an admission leaves the rate window of its group, or a group's pause ends. */
  refill(_: unknown, ctx: TurnContext): void {
    const refilled = this.#groupRate.expire(ctx.now);
    const resumed = this.#rules.dueAt(ctx.now);
    this.#rules.load(resumed);
    for (const name of resumed) this.#changeRule(name, { pausedUntil: null }, ctx);
    this.#setRefillTimer(this.#nextRefillTime, ctx);
    this.#announce(ctx, (dispatcher) => dispatcher.groupsChanged(refilled, true));
  }

  // ------------------------------------------------------------------------------------- for deployments and operators

  /** Applies the limits of a node. The reply lists the overrides that keep newly deployed limits from taking effect. */
  configure({ limits }: { limits: Limits }, ctx: TurnContext): QueueOverrides | undefined {
    const { overridden } = this.state;
    this.state.limitsAt = ctx.now;
    this.#rate.releaseReservations(ctx.now);
    this.state.overridden = overridden && { ...overridden, hosted: limits };
    this.#applyLimits({ ...limits, ...overridden?.overrides }, ctx);
    dispatchAtStart(ctx);
    return this.state.overridden && overridesHidingNewLimits(this.state.overridden);
  }

  listRules({ after, limit }: { after: string | undefined; limit: number }): [name: string, rule: GroupRule][] {
    return this.#rules.page(after, limit);
  }

  /** Changes the overrides. The reply is whether they have changed, or `undefined` if the kind never had a queue. */
  override({ change }: { change: Patch<QueueOverrides> }, ctx: TurnContext): boolean | undefined {
    const { limitsAt, limits, overridden: before } = this.state;
    if (limitsAt === undefined) return undefined;
    const hosted = before?.hosted ?? limits;
    const after = withOverrides(before, hosted, change);
    this.state.overridden = after;
    this.#applyLimits({ ...hosted, ...after?.overrides }, ctx);
    this.#rate.changedFrom(limits.rate);
    return !isSameJson(after?.overrides, before?.overrides);
  }

  /** Changes the overrides of one group. The reply is as for `override`. */
  overrideGroup({ group, change }: { group: string; change: Patch<GroupRule> }, ctx: TurnContext): boolean | undefined {
    return this.state.limitsAt === undefined ? undefined : this.#changeRule(group, change, ctx);
  }

  /** Pauses one group until a time, which may be `PAUSED_INDEFINITELY`. Replies as `setPaused` and `pauseUntil` do. */
  pauseGroup({ group, until }: { group: string; until: number }, ctx: TurnContext): boolean | undefined {
    if (this.state.limitsAt === undefined) return undefined;
    const before = this.#rules.of(group)?.pausedUntil;
    if (until <= Math.max(ctx.now, before ?? 0)) return false;
    this.#changeRule(group, { pausedUntil: until }, ctx);
    return before === undefined || until === PAUSED_INDEFINITELY;
  }

  /** Ends the pause of one group. The reply is as for `setPaused`. */
  resumeGroup({ group }: { group: string }, ctx: TurnContext): boolean | undefined {
    return this.state.limitsAt === undefined ? undefined : this.#changeRule(group, { pausedUntil: null }, ctx);
  }

  /**
   * Pauses or resumes. The reply is whether that has changed anything, or `undefined` if the kind never had a queue.
   */
  setPaused({ isPaused }: { isPaused: boolean }, ctx: TurnContext): boolean | undefined {
    const settings = this.#settings;
    if (settings === undefined) return undefined;
    if (isPaused ? this.state.isPaused : !settings.isPaused) return false;
    this.state.isPaused = isPaused || undefined;
    if (!isPaused && this.state.pausedUntil !== undefined) {
      delete this.state.pausedUntil;
      ctx.cancelLater("wake", PAUSE_TIMER);
    }
    this.#announceSettings(ctx);
    return true;
  }

  /**
   * Pauses the queue until a Unix time in milliseconds. The reply is whether it was running, or `undefined` if there is
   * no queue.
   */
  pauseUntil({ until }: { until: number }, ctx: TurnContext): boolean | undefined {
    const settings = this.#settings;
    if (settings === undefined) return undefined;
    if (until <= Math.max(ctx.now, this.state.pausedUntil ?? 0)) return false;
    this.state.pausedUntil = until;
    ctx.runLater(until - ctx.now, { type: "wake" }, { name: PAUSE_TIMER });
    this.#announceSettings(ctx);
    return !settings.isPaused;
  }

  // -------------------------------------------------------------------------------------- jobs of the formats 3 to 5

  beginMigration(_: unknown, ctx: TurnContext): OldQueue["progress"] {
    dispatchAtStart(ctx);
    return this.#old.progress;
  }

  readOldJobs({ index, after }: { index: string; after: IndexKey | undefined }): [IndexKey, string, OldJob][] {
    return this.#old.readJobs(index, after);
  }

  findStrangers({ keys }: { keys: readonly string[] }): string[] {
    return this.#old.findStrangers(keys);
  }

  /** Stores the progress. The journals `held` cannot be read now, and get their requests as stored tells. */
  noteMigrated({ cursor, held }: { cursor: MigrationCursor; held: [string, Adopt][] }, ctx: TurnContext): void {
    this.state.migration = cursor;
    for (const [key, request] of held) ctx.tell<Adopt>({ name: ctx.key }, key, request);
  }

  endMigration(): void {
    this.#old.clear();
  }

  /** This and the following handlers take stored tells. */
  join({ ticket: { key, startedAt, group, priority }, lender }: Join, ctx: TurnContext): void {
    const job = { run: startedAt, group, priority };
    ctx.tell<Adopt>({ name: ctx.key }, key, { type: "adopt", job, caller: lender });
  }

  joinRated(request: Join, ctx: TurnContext): void {
    this.join(request, ctx);
  }

  joinWorking(request: Join, ctx: TurnContext): void {
    this.join(request, ctx);
  }

  borrow({ key, lender }: { key: string; lender: string }, ctx: TurnContext): void {
    ctx.tell<Adopt>({ name: ctx.key }, key, { type: "adopt", caller: lender });
  }

  /**
   * The journal knows all that this and the following tells said. They only start the dispatcher, which nothing else
   * does if the kind has lost the option `queue`.
   */
  proceed(message: unknown, ctx: TurnContext): void {
    if (this.state.waiting === undefined) return;
    dispatchAtStart(ctx);
    this.dispatch(message, ctx);
  }

  changeWork(request: unknown, ctx: TurnContext): void {
    this.proceed(request, ctx);
  }

  rebook(request: unknown, ctx: TurnContext): void {
    this.proceed(request, ctx);
  }

  leave(request: unknown, ctx: TurnContext): void {
    this.proceed(request, ctx);
  }

  get #settings(): QueueSettings | undefined {
    const { limitsAt, limits, overridden, isPaused, pausedUntil, ruleCounts, waiting, migration } = this.state;
    if (limitsAt === undefined) return undefined;
    return {
      limits,
      hosted: overridden?.hosted ?? limits,
      overrides: overridden?.overrides,
      isPaused: isPaused === true || pausedUntil !== undefined,
      pausedUntil: isPaused ? undefined : pausedUntil,
      ruleCounts,
      unmigrated: waiting && waiting - (migration?.waiting ?? 0),
    };
  }

  /** Changes the overrides or the pause of a group. Returns whether that has changed anything. */
  #changeRule(name: string, change: Patch<GroupRule>, ctx: TurnContext): boolean {
    const before = this.#rules.of(name);
    const rule = applyPatch(before, change);
    if (isSameJson(rule, before)) return false;
    this.#rules.set(name, rule);
    if (rule?.groupRate?.per !== before?.groupRate?.per) this.#groupRate.move(name);
    const refillAt = this.#nextRefillTime;
    if (refillAt !== this.state.refillAt) this.#setRefillTimer(refillAt, ctx);
    this.#announceSettings(ctx);
    this.#announce(ctx, (dispatcher) => dispatcher.groupsChanged([name], false));
    return true;
  }

  #applyLimits(limits: Limits, ctx: TurnContext): void {
    this.state.limits = limits;
    if (this.state.refillAt !== undefined) this.#setRefillTimer(this.#nextRefillTime, ctx);
    this.#announceSettings(ctx);
  }

  #announceSettings(ctx: TurnContext): void {
    const settings = this.#settings!;
    this.#announce(ctx, (dispatcher) => dispatcher.settingsChanged(settings));
  }

  /** Calls `notify` once the turn is stored, and before its reply. */
  #announce(ctx: TurnContext, notify: (dispatcher: Dispatcher) => void): void {
    const { host, key } = ctx;
    (ctx.open("tell the dispatcher").onStored ??= []).push(() => {
      const dispatcher = queuesIn(host as Shard).dispatcherOf(key);
      if (dispatcher !== undefined) notify(dispatcher);
    });
  }

  /** When the `refill` timer is needed next, if at all. */
  get #nextRefillTime(): number | undefined {
    const at = Math.min(this.#groupRate.nextExpiry, this.#rules.nextResume);
    return at === Infinity ? undefined : at;
  }

  #setRefillTimer(at: number | undefined, ctx: TurnContext): void {
    this.state.refillAt = at;
    if (at !== undefined) ctx.runLater(at - ctx.now, { type: "refill" });
  }
}

/** Makes each process that gets the queue's shard start the dispatcher. */
function dispatchAtStart(ctx: TurnContext): void {
  if (ctx.earlierTimers?.get("dispatch") === undefined) ctx.runAtStart({ type: "dispatch" });
}
