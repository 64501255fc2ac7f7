/**
 * Reads actors. Thousands may start at once, so small ones share a statement. A large one takes a further statement of
 * its own, which keeps every reply bounded.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { StoreError } from "../errors.ts";
import { Semaphore } from "../semaphore.ts";
import { Batcher } from "./batcher.ts";
import type { Row } from "./client.ts";
import { arrayOf } from "./commit.ts";
import { LOAD, LOAD_SMALL } from "./statements.ts";

/** Actors that share a statement. */
const BATCH_MAX = 100;

/** Large actors that are read at a time. The others wait here, so that a heartbeat does not queue behind them. */
const LARGE_MAX = 3;

/** The rows of an actor, or why they could not be read; undefined if it needs a statement of its own. */
type Result = Row[] | StoreError | undefined;

/** Runs a statement with one parameter. */
type Query = (statement: string, parameter: string) => Promise<readonly Row[]>;

/** See the module. */
export class Loader {
  readonly #query: Query;
  readonly #small: Batcher<string, Result>;
  readonly #large: Semaphore = new Semaphore(LARGE_MAX);

  constructor(clock: Clock, query: Query) {
    this.#query = query;
    this.#small = new Batcher({ clock, sizeOf: () => 1, sizeMax: BATCH_MAX, act: (streams) => this.#read(streams) });
  }

  /** The rows that {@linkcode LOAD} has for an actor. */
  async load(stream: string): Promise<readonly Row[]> {
    const result = await this.#small.add(stream);
    if (result instanceof StoreError) throw result;
    return result ?? await this.#large.run(() => this.#query(LOAD, stream));
  }

  async #read(streams: readonly string[]): Promise<readonly Result[]> {
    try {
      const results = streams.map((): Row[] => []);
      for (const row of await this.#query(LOAD_SMALL, arrayOf(streams))) {
        results[Number(row[0]) - 1]!.push(row.slice(1));
      }
      return results.map((rows) => rows.some((row) => row.at(-1) === null) ? undefined : rows);
    } catch (error) {
      // Any other error may come from one actor's rows, and must not fail the others.
      const isUnreachable = error instanceof StoreError && error.reason === "unreachable";
      return streams.map(() => isUnreachable ? error : undefined);
    }
  }
}
