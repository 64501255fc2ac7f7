/**
 * A store in memory, for tests.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { checkNumber } from "../../base/options/check_number.ts";
import { SHARDS } from "../limits.ts";
import type { Backend, Store } from "../store.ts";
import { refuseUnknown } from "../../base/options/check_options.ts";
import { MemoryShard, type MemoryStoreState } from "./shard.ts";
import { SharedMemory } from "./shared.ts";

/** Options for a {@linkcode MemoryStore}. */
export interface MemoryStoreOptions {
  /**
   * Whether each durable actor loses all fields other than `state` after each message, as it would in a crash. A state
   * with events is then also checked for changes that bypassed them.
   *
   * @default {true}
   */
  readonly forgets?: boolean;
  /**
   * The number of shards per kind when several nodes share the store.
   *
   * @default {64}
   */
  readonly shards?: number;
}

/**
 * An in-memory store for tests. The data outlives the `Entities` that use it, so a test can simulate a restart. The
 * nodes of a test can share one store; their data is separate from that of `Entities` without a node.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask } from "@cinema/cinema";
 * import { DurableMethodActor, Entities, entity, MemoryStore } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * class Counter extends DurableMethodActor<{ total: number }> {
 *   add(): number {
 *     return ++this.state.total;
 *   }
 * }
 * const Counters = entity<Counter>("counter");
 *
 * const store = new MemoryStore();
 * for (const expected of [1, 2]) { // a process, and its restart
 *   await using system = new ActorSystem();
 *   await using entities = await Entities.open(system, { store });
 *   entities.host(Counters, () => new Counter({ total: 0 }));
 *   assertEquals(await ask(entities.at(Counters, "visits")).add(), expected);
 * }
 * ```
 */
export class MemoryStore implements Store {
  readonly #storeState: MemoryStoreState;
  readonly #engine: MemoryShard;
  readonly #shards: number;
  #shared: SharedMemory | undefined;

  /** Creates an empty store. */
  constructor(options?: MemoryStoreOptions) {
    refuseUnknown({ call: "new MemoryStore()", names: ["forgets", "shards"], flags: ["forgets"] }, options);
    const { forgets = true, shards = SHARDS } = options ?? {};
    this.#shards = checkNumber("shards", shards, { isWhole: true, min: 1 });
    this.#storeState = { forgets, checksBuiltIns: false, failures: 0, shards: new Map() };
    this.#engine = new MemoryShard(this.#storeState);
  }

  /**
   * For `Entities`. Nodes that share the store all use the clock of the first one.
   *
   * @ignore
   */
  get "~engine"(): unknown {
    const shared = (clock: Clock) => this.#shared ??= new SharedMemory(this.#storeState, this.#shards, clock);
    return { name: this.#engine.name, exclusive: this.#engine, shared } satisfies Backend;
  }

  /**
   * Injects commit failures, as on a full disk. A failed commit has no effect, and its senders get a
   * {@linkcode NotStoredError}.
   *
   * @param count The number of upcoming commits that fail.
   *
   * @example
   * ```ts
   * import { ActorSystem, ask } from "@cinema/cinema";
   * import { DurableMethodActor, Entities, entity, MemoryStore, NotStoredError } from "@cinema/cinema/durable";
   * import { assertRejects } from "@std/assert";
   *
   * class Counter extends DurableMethodActor<{ total: number }> {
   *   add(): number {
   *     return ++this.state.total;
   *   }
   * }
   * const Counters = entity<Counter>("counter");
   *
   * const store = new MemoryStore();
   * await using system = new ActorSystem();
   * await using entities = await Entities.open(system, { store });
   * entities.host(Counters, () => new Counter({ total: 0 }));
   * store.failCommits(1);
   * await assertRejects(() => ask(entities.at(Counters, "visits")).add(), NotStoredError);
   * ```
   */
  failCommits(count: number): void {
    this.#storeState.failures = count;
  }

  /** Does nothing, so the store can be opened again. */
  [Symbol.asyncDispose](): Promise<void> {
    return Promise.resolve();
  }
}
