/**
 * Batches the reads of several callers into one request. A round trip to the store's thread takes longer than most
 * queries, and thousands of actors may start at once.
 * @module
 */

import { queueInRootContext } from "../../base/platform/root_context.ts";
import type { ThreadQuery } from "./requests.ts";
import type { SqliteThread } from "./thread.ts";

/** A caller that waits for the results of its queries. */
interface PendingRead {
  readonly queries: readonly ThreadQuery[];
  readonly resolve: (texts: readonly string[]) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * The maximum number of requests in flight. With only one, further reads would queue behind the next commit, and the
 * main thread would have nothing to do during it.
 */
const REQUESTS_MAX = 8;

/**
 * Batches the reads that go to the store's thread. Reads of the same tick form one request, and so do those that arrive
 * while too many are in flight.
 */
export class ReadBatcher {
  readonly #thread: SqliteThread;
  #waiting: PendingRead[] = [];
  #requestsInFlight = 0;

  /** `thread` must already have its statements prepared. */
  constructor(thread: SqliteThread) {
    this.#thread = thread;
  }

  /** Runs the queries in one transaction, and returns their results. */
  ask(queries: readonly ThreadQuery[]): Promise<readonly string[]> {
    return new Promise((resolve, reject) => {
      const isFirst = this.#waiting.push({ queries, resolve, reject }) === 1;
      if (!isFirst || this.#requestsInFlight === REQUESTS_MAX) return;
      this.#requestsInFlight++;
      // Deferred, so that other reads of the same tick join the request.
      queueInRootContext(() => void this.#run());
    });
  }

  async #run(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting;
      this.#waiting = [];
      let settled = 0;
      try {
        const results = await this.#thread.ask("read", JSON.stringify(batch.map(({ queries }) => queries)));
        for (const texts of results) batch[settled++]!.resolve(texts);
      } catch (error) {
        batch[settled++]!.reject(error);
      }
      // The remaining reads did not fit into the reply, or came after one that failed.
      if (settled < batch.length) this.#waiting = [...batch.slice(settled), ...this.#waiting];
    }
    this.#requestsInFlight--;
  }
}
