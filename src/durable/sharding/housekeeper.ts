/**
 * Decides which node removes expired and deleted data from a shared store, and when.
 *
 * Every heartbeat gives the store's time and the living nodes, so the nodes agree without storing anything. In each
 * hour in which the store is used, either some node lives when the hour begins, or one starts alone later. Therefore
 * it does not matter how long a process lives, or a shard stays. If two nodes tidy at once, that only repeats work.
 * @module
 */

import type { DurableEvent } from "../common/events.ts";
import { HOUSEKEEPING_MS } from "../common/limits.ts";
import type { Lease, SharedStore } from "../store/shared_store.ts";

/** Ms at the start of an hour in which another node takes over if the chosen one has died or leaves. */
const TAKEOVER_MS = 60_000;

/** Tidies a whole shared store at most once an hour, if it is this node's turn. */
export class Housekeeper {
  readonly #store: Pick<SharedStore, "tidy">;
  readonly #node: string;
  readonly #emit: (event: DurableEvent) => void;
  readonly #closed: AbortController = new AbortController();
  #tidiedHour: number | undefined;
  #isTidying = false;

  constructor(store: Pick<SharedStore, "tidy">, node: string, emit: (event: DurableEvent) => void) {
    this.#store = store;
    this.#node = node;
    this.#emit = emit;
  }

  /** Takes the answer to a heartbeat. */
  heard({ now, nodes }: Pick<Lease, "now" | "nodes">): void {
    const { signal } = this.#closed;
    const hour = Math.floor(now / HOUSEKEEPING_MS);
    if (hour === this.#tidiedHour || this.#isTidying || signal.aborted) return;
    // The nodes take turns, so that one of an earlier release, which tidies only its own shards, costs only its hour.
    const isChosen = now % HOUSEKEEPING_MS < TAKEOVER_MS && nodes.toSorted()[hour % nodes.length] === this.#node;
    if (nodes.length > 1 && !isChosen) return;
    this.#tidiedHour = hour;
    this.#isTidying = true;
    this.#store.tidy(now, signal).catch((error) => {
      if (!signal.aborted) this.#emit({ kind: "scan-failed", what: "expired data", error });
    }).finally(() => this.#isTidying = false);
  }

  /** Stops after the current statement. What was removed so far stays removed. */
  close(): void {
    this.#closed.abort();
  }
}
