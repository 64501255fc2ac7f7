/**
 * Makes the changes of a POST once. Browsers, `fetch` and proxies resend a request unasked if its connection breaks, so
 * the page and the command line give each request an id.
 *
 * A repeat that reaches the same observer gets the first attempt's answer from memory. One that reaches another replica
 * is recognized by the store; see `Inventory.forRequest`.
 * @module
 */

import { REQUEST_KEPT_MS, textHash } from "../../entities/spi.ts";
import type { Clock } from "../../actor/spi.ts";
import type { RepairProgress } from "./documents.ts";

/** The lines of a response. A bulk repair makes its changes as they are read, and holds `heldLength` characters. */
export type Progress = (Iterator<RepairProgress> | AsyncIterator<RepairProgress>) & { readonly heldLength?: number };

/** The characters that the remembered requests may hold together. The oldest requests are forgotten first. */
const TAKEN_LENGTH_MAX = 32 * 1024 * 1024;

/** What a remembered request holds apart from its texts, in characters of the same size. */
const ENTRY_LENGTH = 512;

/**
 * Returns the id that all attempts of a request share, or undefined if the client has given it none. The id includes
 * the body, because a script may have copied the header along with the others.
 */
export function requestIdOf({ headers }: Request, body: string): string | undefined {
  const given = headers.get("cinema-request");
  return given ? `${textHash(given)}-${textHash(body)}` : undefined;
}

interface TakenRequest {
  /** Undefined once the last line has been read. */
  progress: Promise<Progress> | undefined;
  latest: RepairProgress | undefined;
  length: number;
  until: number;
}

/** The recent requests of one observer that have an id. */
export class TakenRequests {
  readonly #clock: Clock;
  readonly #lengthMax: number;
  /** The request that was active last is the last entry. */
  readonly #taken: Map<string, TakenRequest> = new Map();
  #length = 0;

  constructor(clock: Clock, lengthMax: number = TAKEN_LENGTH_MAX) {
    this.#clock = clock;
    this.#lengthMax = lengthMax;
  }

  /**
   * Calls `change`, unless a request with this id has come recently, and has not failed. The repeat of a bulk repair
   * continues where the first attempt has stopped.
   */
  async once(id: string | undefined, change: () => Promise<Progress>): Promise<Progress> {
    if (id === undefined) return await change();
    let taken = this.#taken.get(id);
    if (taken === undefined || taken.until <= this.#clock.now()) {
      taken = { progress: change(), latest: undefined, length: 0, until: Infinity };
      this.#keep(id, taken, 0);
    }
    try {
      const progress = await taken.progress;
      // The first line is read at once, because the reader may be gone before it asks for that line.
      if (progress !== undefined) await this.#advance(id, taken, progress);
    } catch (error) {
      if (this.#taken.get(id) === taken) this.#forget(id);
      throw error;
    }
    return this.#linesOf(id, taken);
  }

  async *#linesOf(id: string, taken: TakenRequest): AsyncIterator<RepairProgress> {
    while (taken.progress !== undefined) {
      yield taken.latest!;
      const progress: Progress | undefined = await taken.progress;
      if (progress !== undefined) await this.#advance(id, taken, progress);
    }
    yield taken.latest!;
  }

  /** Reads the next line, which another attempt of the request may be doing too. */
  async #advance(id: string, taken: TakenRequest, progress: Progress): Promise<void> {
    const { done, value } = await progress.next();
    if (!done) taken.latest = value;
    if (done || value.isOver) taken.progress = undefined;
    taken.until = this.#clock.now() + REQUEST_KEPT_MS;
    const heldLength = taken.progress === undefined ? 0 : progress.heldLength ?? 0;
    this.#keep(id, taken, JSON.stringify(taken.latest).length + heldLength);
  }

  #keep(id: string, taken: TakenRequest, length: number): void {
    this.#forget(id);
    taken.length = ENTRY_LENGTH + length;
    this.#taken.set(id, taken);
    this.#length += taken.length;
    for (const [oldId, { until }] of this.#taken) {
      if (this.#length <= this.#lengthMax && until > this.#clock.now()) break;
      this.#forget(oldId);
    }
  }

  #forget(id: string): void {
    this.#length -= this.#taken.get(id)?.length ?? 0;
    this.#taken.delete(id);
  }
}
