/**
 * The part of a queue's actor that reads what the formats 3 to 5 have stored. They kept a copy of each job in the
 * actor's collections, and stored tells kept it up to date. `migration.ts` moves those jobs into the `job` table.
 * @module
 */

import type { AnyDurable } from "../../durable/actor/durable_actor.ts";
import { Collection } from "../../durable/collection/collection.ts";
import { QUEUE_PAGE } from "./limits.ts";
import { type OldJob, shortIdOf } from "./messages.ts";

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
export interface Join {
  readonly ticket: Pick<Member, "key" | "startedAt" | "group" | "priority">;
  readonly lender?: string;
}

const OLD_FIELDS: readonly string[] = [
  ...["running", "waiting", "holding", "work", "census", "sweep", "releasing", "wakeAt", "isBehind", "migration"],
];

/** The jobs that an earlier format has left in a queue's actor. */
export class OldQueue {
  readonly #state: () => OldQueueState;
  readonly #members: Collection<string, Member>;
  readonly #indexes: Collection<IndexKey, string>;
  readonly #others: readonly Collection<string, string>[];

  /** `state` returns the stored state of `actor`. */
  constructor(actor: AnyDurable, state: () => OldQueueState) {
    this.#state = state;
    this.#members = new Collection(actor, "members");
    this.#indexes = new Collection(actor, "lines");
    this.#others = ["groups", "turns", "returns"].map((name) => new Collection(actor, name));
  }

  /** How far the migration has come, and the number of jobs in the collection. */
  get progress(): { cursor: MigrationCursor; total: number } {
    return { cursor: this.#state().migration ?? { indexes: 0, moved: 0, waiting: 0 }, total: this.#members.size };
  }

  /** Reads a page of one of the sorted indexes. */
  readJobs(index: string, after: IndexKey | undefined): [IndexKey, string, OldJob][] {
    const page = this.#indexes.range({ prefix: [index], after, limit: QUEUE_PAGE });
    const members = this.#members.getMany(page.map(([, id]) => id)) as Member[];
    return members.map((member, at) => [page[at]![0], member.key, oldJobOf(member)]);
  }

  /** Returns those of the keys that are not in the collection. */
  findStrangers(keys: readonly string[]): string[] {
    const members = this.#members.getMany(keys.map(shortIdOf));
    return keys.filter((_, at) => members[at] === undefined);
  }

  clear(): void {
    for (const collection of [this.#members, this.#indexes, ...this.#others]) collection.clear();
    for (const field of OLD_FIELDS) Reflect.deleteProperty(this.#state(), field);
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
