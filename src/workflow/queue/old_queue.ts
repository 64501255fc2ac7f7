/**
 * The part of a queue's actor that reads what the formats 3 to 5 have stored. They kept a copy of each job in the
 * actor's collections, and stored tells kept it up to date. `migration.ts` moves those jobs into the `job` table.
 * @module
 */

import { type AnyDurable, DurableActor } from "../../durable/actor/durable_actor.ts";
import type { TurnContext } from "../../durable/actor/turn/turn_context.ts";
import { Collection } from "../../durable/collection/collection.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { QUEUE_PAGE } from "./limits.ts";
import { type Adopt, type OldJob, shortIdOf } from "./messages.ts";
import { queuesIn } from "./shard_queues.ts";

/** A key in the sorted indexes of jobs. It begins with the name of its index. */
export type IndexKey = (string | number)[];

/** How far a migration has come. It is stored, so the field names must not change. */
export interface MigrationCursor {
  /** How many of the old indexes have been read, and the last key read of the next one. */
  readonly indexes: number;
  readonly afterJob?: IndexKey | undefined;
  /** The `OldJob.rank` of the job at `afterJob`. */
  readonly rank?: number | undefined;
  /** After the indexes, the last key that was read of all the kind's workflows. */
  readonly afterKey?: string | undefined;
  /** How many jobs have been moved, and how many of those were waiting. */
  readonly moved: number;
  readonly waiting: number;
}

/** The fields of a queue's state that exist only until it is migrated. */
export interface OldQueueState {
  /** Every old state has this count of jobs. */
  waiting?: number;
  migration?: MigrationCursor;
}

/** A row of the collection `members`. */
interface Member {
  readonly key: string;
  readonly startedAt: number;
  readonly group: string;
  readonly priority: number;
  readonly ownPriority?: number;
  readonly slot: { readonly lender?: string; readonly isHeld?: boolean };
  readonly groupSlot: { readonly lender?: string };
  readonly isReplaced?: boolean;
  readonly work?: { readonly since?: number; readonly placeAt?: number; readonly isRated?: true };
}

/** The fields of the stored tell that asked for a slot. `lender` is the key of a caller. */
interface Join {
  readonly ticket: Pick<Member, "key" | "startedAt" | "group" | "priority">;
  readonly lender?: string;
}

const OLD_FIELDS: readonly string[] = [
  ...["running", "waiting", "holding", "work", "census", "sweep", "releasing", "wakeAt", "isBehind", "migration"],
];

/** The base class of a queue's actor. */
export class OldQueue<S extends OldQueueState> extends DurableActor<never, S> {
  readonly #members: Collection<string, Member> = new Collection(this as unknown as AnyDurable, "members");
  readonly #indexes: Collection<IndexKey, string> = new Collection(this as unknown as AnyDurable, "lines");
  readonly #others: readonly Collection<string, string>[] = ["groups", "turns", "returns"].map((name) =>
    new Collection(this as unknown as AnyDurable, name)
  );

  // ------------------------------------------------------------------------------------------------- for the migration

  /** Makes sure that the next process continues the migration. The reply has the number of jobs in the collection. */
  beginMigration(_: unknown, ctx: TurnContext): { cursor: MigrationCursor; total: number } {
    if (ctx.earlierTimers?.get("dispatch") === undefined) ctx.runAtStart({ type: "dispatch" });
    return { cursor: this.#state.migration ?? { indexes: 0, moved: 0, waiting: 0 }, total: this.#members.size };
  }

  /** Reads a page of one of the sorted indexes. */
  readOldJobs({ index, after }: { index: string; after: IndexKey | undefined }): [IndexKey, string, OldJob][] {
    const page = this.#indexes.range({ prefix: [index], after, limit: QUEUE_PAGE });
    const members = this.#members.getMany(page.map(([, id]) => id)) as Member[];
    return members.map((member, at) => [page[at]![0], member.key, oldJobOf(member)]);
  }

  /** Returns those of the keys that are not in the collection. */
  findStrangers({ keys }: { keys: readonly string[] }): string[] {
    const members = this.#members.getMany(keys.map(shortIdOf));
    return keys.filter((_, at) => members[at] === undefined);
  }

  /** Stores the progress. The journals `held` cannot be read now, and get their requests as stored tells. */
  noteMigrated({ cursor, held }: { cursor: MigrationCursor; held: [string, Adopt][] }, ctx: TurnContext): void {
    this.#state.migration = cursor;
    for (const [key, request] of held) ctx.tell<Adopt>({ name: ctx.key }, key, request);
  }

  endMigration(): void {
    for (const collection of [this.#members, this.#indexes, ...this.#others]) collection.clear();
    for (const field of OLD_FIELDS) Reflect.deleteProperty(this.#state, field);
  }

  // ------------------------------------------------------------------------------------------------------ stored tells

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
  proceed(_: unknown, ctx: TurnContext): void {
    if (this.#state.waiting === undefined) return;
    if (ctx.earlierTimers?.get("dispatch") === undefined) ctx.runAtStart({ type: "dispatch" });
    queuesIn(ctx.host as Shard).dispatcherOf(ctx.key);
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

  get #state(): OldQueueState {
    return this.state as OldQueueState;
  }
}

function oldJobOf({ startedAt, group, priority, ownPriority, slot, groupSlot, isReplaced, work }: Member): OldJob {
  return {
    run: startedAt,
    group,
    priority: ownPriority ?? priority,
    goesFirst: ownPriority !== undefined,
    hadSlot: slot.isHeld,
    lenders: { lender: slot.lender, groupLender: groupSlot.lender },
    isDismissed: isReplaced || undefined,
    wait: work?.placeAt === undefined ? undefined : { place: work.placeAt, since: work.since, isRated: work.isRated },
  };
}
