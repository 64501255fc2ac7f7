/**
 * Reads actors. Thousands may start at once, so small ones share a statement. A large one takes a further statement of
 * its own, which keeps every reply bounded.
 * @module
 */

import type { Clock } from "../../../clock.ts";
import { StoreError } from "../../errors.ts";
import type { Row } from "./client.ts";
import { arrayOf } from "./commit.ts";
import { LOAD, LOAD_SMALL } from "./statements.ts";

/** Actors that share a statement. */
const BATCH_MAX = 100;

/** Runs a statement with one parameter. */
type Query = (statement: string, parameter: string) => Promise<readonly Row[]>;

/** Actors that share a statement, and the rows of each. `undefined` means that it needs a statement of its own. */
interface LoadBatch {
  readonly streams: string[];
  readonly results: Promise<readonly (Row[] | undefined)[]>;
}

/** Batches the loads of one macrotask. Batches do not wait for each other, or their time-outs would add up. */
export class Loader {
  readonly #clock: Clock;
  readonly #query: Query;
  /** The batch that has not been sent yet. */
  #open: LoadBatch | undefined;

  constructor(clock: Clock, query: Query) {
    this.#clock = clock;
    this.#query = query;
  }

  /** The rows that {@linkcode LOAD} has for an actor. */
  async load(stream: string): Promise<readonly Row[]> {
    if (this.#open === undefined || this.#open.streams.length === BATCH_MAX) {
      const streams: string[] = [];
      this.#open = { streams, results: this.#readSoon(streams) };
    }
    const at = this.#open.streams.push(stream) - 1;
    return (await this.#open.results)[at] ?? await this.#query(LOAD, stream);
  }

  async #readSoon(streams: readonly string[]): Promise<readonly (Row[] | undefined)[]> {
    await this.#clock.yield();
    if (this.#open?.streams === streams) this.#open = undefined;
    if (streams.length === 1) return [];
    try {
      const results = streams.map((): Row[] => []);
      for (const row of await this.#query(LOAD_SMALL, arrayOf(streams))) {
        results[Number(row[0]) - 1]!.push(row.slice(1));
      }
      return results.map((rows) => rows.some((row) => row.at(-1) === null) ? undefined : rows);
    } catch (error) {
      // The server's error may come from one actor's rows, and must not fail the others.
      if (error instanceof StoreError && error.reason !== "unreachable") return [];
      throw error;
    }
  }
}
