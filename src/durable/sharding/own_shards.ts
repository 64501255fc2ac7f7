/**
 * The shards of one kind that this node has, is taking or is giving up.
 * @module
 */

import type { SendOptions } from "../../addr.ts";
import type { LivingActors } from "../host/living_actors.ts";
import type { Operation } from "../workflow/ref.ts";

/** A shard whose actors run in this process. */
export interface LocalShard {
  readonly actors: LivingActors;
  /** Runs an operation on a workflow. */
  operate(stream: string, operation: Operation, options?: SendOptions): Promise<unknown>;
  /** Whether it takes messages. */
  readonly isOpen: boolean;
  /** Stops accepting messages, drains the actors, and releases the shard for other nodes. */
  close(): Promise<void>;
}

/** The result for a shard that this node could not take. */
export interface Elsewhere {
  readonly isOpen?: undefined;
  /** Undefined where that is not known. */
  readonly owner: string | undefined;
}

type Held =
  | { readonly kind: "open"; readonly shard: LocalShard }
  | { readonly kind: "taking" | "leaving"; readonly done: Promise<LocalShard | Elsewhere> };

/** What {@linkcode OwnShards} need. */
export interface OwnShardsOptions {
  /** Takes a shard, unless somebody else has it. */
  readonly claim: (index: number, over?: number) => Promise<LocalShard | Elsewhere>;
  /** A shard was taken or given up, or could not be taken: `elsewhere` says who has it. */
  readonly settled: (index: number, elsewhere: Elsewhere | undefined) => void;
}

/** Tracks the state of this node's shards of one kind. */
export class OwnShards {
  readonly #options: OwnShardsOptions;
  readonly #held: Map<number, Held> = new Map();
  /** Those that were lost, and whose actors have not ended yet. */
  readonly #ending: Set<Promise<void>> = new Set();

  constructor(options: OwnShardsOptions) {
    this.#options = options;
  }

  /** The indexes of those that are open. */
  get open(): readonly number[] {
    return [...this.#held].flatMap(([index, { kind }]) => kind === "open" ? [index] : []);
  }

  /** The indexes of those that are open, or are being taken or given up. */
  get held(): readonly number[] {
    return [...this.#held.keys()];
  }

  /** How many are being given up. */
  get leaving(): number {
    return this.#held.values().filter(({ kind }) => kind === "leaving").toArray().length;
  }

  /** The shard, where it is open. */
  get(index: number): LocalShard | undefined {
    const held = this.#held.get(index);
    return held?.kind === "open" && held.shard.isOpen ? held.shard : undefined;
  }

  /** Whether it is open, or is being taken or given up. */
  has(index: number): boolean {
    return this.#held.has(index);
  }

  /**
   * Returns the shard, claiming it if it is free. Waits for a claim or handover in progress. `over` is the epoch of an
   * owner that has ended. Callers share one promise, so that their messages continue in the order of arrival.
   */
  take(index: number, over?: number): Promise<LocalShard | Elsewhere> {
    const held = this.#held.get(index);
    // One that was lost just now is taken anew.
    if (held?.kind === "open" && held.shard.isOpen) return Promise.resolve(held.shard);
    if (held !== undefined && held.kind !== "open") return held.done;
    return this.#hold(index, "taking", this.#options.claim(index, over));
  }

  /** Hands an open shard over to `next`. Messages that arrive meanwhile wait, and are then sent there. */
  async giveUp(index: number, next: string | undefined): Promise<void> {
    const shard = this.get(index);
    if (shard !== undefined) await this.#hold(index, "leaving", shard.close().then(() => ({ owner: next })));
  }

  /** Drops a shard that has another owner or cannot be written. Its actors pass on their queued messages, and end. */
  lost(index: number, shard: LocalShard): void {
    const held = this.#held.get(index);
    const isKnown = held?.kind === "open" && held.shard === shard;
    if (isKnown) this.#held.delete(index);
    const ending = shard.close().finally(() => this.#ending.delete(ending));
    this.#ending.add(ending);
    if (isKnown) this.#options.settled(index, undefined);
  }

  /** Resolves when the actors of all that were lost have ended. */
  async ended(): Promise<void> {
    await Promise.all(this.#ending);
  }

  #hold(
    index: number,
    kind: "taking" | "leaving",
    change: Promise<LocalShard | Elsewhere>,
  ): Promise<LocalShard | Elsewhere> {
    const done = this.#settle(index, change);
    this.#held.set(index, { kind, done });
    return done;
  }

  async #settle(index: number, change: Promise<LocalShard | Elsewhere>): Promise<LocalShard | Elsewhere> {
    let result: LocalShard | Elsewhere = { owner: undefined };
    try {
      return result = await change;
    } finally {
      // The shard may already have been lost again while it was opening.
      if (result.isOpen) this.#held.set(index, { kind: "open", shard: result });
      else this.#held.delete(index);
      this.#options.settled(index, result.isOpen === undefined ? result : undefined);
    }
  }
}
