/**
 * Decides which node purges expired and deleted data from a shared store, and when.
 *
 * Every heartbeat returns the store's time and the live nodes, so the nodes agree without storing anything. In any hour
 * in which the store is used, either a node is alive when the hour begins, or one starts alone later. So purging does
 * not depend on how long a process lives or owns a shard. Concurrent purges only duplicate work.
 * @module
 */

import type { DurableEvent } from "../../keyed/events.ts";
import { HOUSEKEEPING_MS } from "../../keyed/limits.ts";
import type { Lease, SharedStore } from "../../store/shared_store.ts";

/** The period at the start of each hour in which another node takes over the purge if the chosen node is gone. */
const TAKEOVER_MS = 60_000;

/** Purges expired data from the whole shared store, at most once an hour, when it is this node's turn. */
export class Housekeeper {
  readonly #store: Pick<SharedStore, "tidy">;
  readonly #node: string;
  readonly #emit: (event: DurableEvent) => void;
  readonly #closed: AbortController = new AbortController();
  #purgedHour: number | undefined;
  #isPurging = false;

  constructor(store: Pick<SharedStore, "tidy">, node: string, emit: (event: DurableEvent) => void) {
    this.#store = store;
    this.#node = node;
    this.#emit = emit;
  }

  /** Processes a heartbeat's reply, and starts a purge if this node is due to run one. */
  recordHeartbeat({ now, nodes }: Pick<Lease, "now" | "nodes">): void {
    const { signal } = this.#closed;
    const hour = Math.floor(now / HOUSEKEEPING_MS);
    if (hour === this.#purgedHour || this.#isPurging || signal.aborted) return;
    // The nodes take turns by the hour.
    const isChosen = now % HOUSEKEEPING_MS < TAKEOVER_MS && nodes.toSorted()[hour % nodes.length] === this.#node;
    if (nodes.length > 1 && !isChosen) return;
    this.#purgedHour = hour;
    this.#isPurging = true;
    this.#store.tidy(now, signal).catch((error) => {
      if (!signal.aborted) this.#emit({ kind: "scan-failed", what: "expired data", error });
    }).finally(() => this.#isPurging = false);
  }

  /** Stops a running purge after its current statement. Earlier deletions are not rolled back. */
  close(): void {
    this.#closed.abort();
  }
}
