/**
 * The Next.js production server loads a module several times, although its code cannot have changed. The entities of
 * the first load therefore keep running, and later loads ("guests") forward their calls to them.
 * @module
 */

import { systemClock } from "../../base/clock.ts";
import { CinemaError } from "../../base/cinema_error.ts";
import { Delay } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { warn } from "../../base/log.ts";
import type { Projection } from "../../durable/projection/projection.ts";
import type { Generation } from "./generation.ts";
import { RELOAD_HOSTING_MS } from "./limits.ts";
import type { OpenStore, SharedOpenStore } from "./open_store.ts";

/**
 * The store as a repeated load of a module sees it: calls go to the entities that are already running. The repeated
 * load's own entities are an in-memory placeholder, which only validates what is hosted.
 */
export class GuestStore implements OpenStore {
  readonly isGuest = true;
  readonly #shared: SharedOpenStore;
  /** For each kind that this load has hosted, a bounded wait until the module's first load has hosted that kind too. */
  readonly #hostingWaits: Map<string, Promise<void>> = new Map();
  readonly #timeouts: Set<Delay> = new Set();
  #isClosed = false;

  constructor(shared: SharedOpenStore) {
    this.#shared = shared;
  }

  get latest(): Generation {
    return this.#shared.latest;
  }

  get isBetween(): boolean {
    return this.#shared.isBetween;
  }

  delayOf(kind: string): Promise<void> | undefined {
    return this.#shared.delayOf(kind) ?? (this.#isKindMissing(kind) ? this.#waitFor(kind) : undefined);
  }

  expects(kind: string): boolean {
    return this.#isKindMissing(kind) || this.#shared.expects(kind);
  }

  install<R>(placeholder: Generation, install: (into: Generation) => R): R {
    const result = install(placeholder);
    for (const kind of placeholder.hostedAfter.keys()) {
      if (!this.#hostingWaits.has(kind)) {
        this.#hostingWaits.set(
          kind,
          this.#waitUntilRunning(() => this.latest.core.hosted.has(kind), kind),
        );
      }
    }
    return result;
  }

  projectionFor(placeholder: Projection): Projection {
    const { name } = placeholder;
    const running = (): Projection | undefined => this.latest.core.projections.get(name);
    const started = this.#waitUntilRunning(() => running() !== undefined, name);
    return {
      name,
      get status() {
        return (running() ?? placeholder).status;
      },
      caughtUp: () => started.then(() => running()?.caughtUp() ?? Promise.reject(notRunningError(name))),
      skip: (id) => running()?.skip(id) ?? false,
      async [Symbol.asyncDispose]() {
        await Promise.all([placeholder[Symbol.asyncDispose](), running()?.[Symbol.asyncDispose]()]);
      },
    };
  }

  /** Closes only the placeholder. If the running entities are also closing, as on a signal, waits for them. */
  async close(placeholder: Generation): Promise<void> {
    this.#isClosed = true;
    for (const hostingTimeout of this.#timeouts) hostingTimeout.end();
    await placeholder.close(0);
    await this.latest.closing;
  }

  #isKindMissing(kind: string): boolean {
    return this.#hostingWaits.has(kind) && !this.latest.core.hosted.has(kind);
  }

  #waitFor(kind: string): Promise<void> {
    const hosted = this.#hostingWaits.get(kind)!.then(() =>
      this.#isKindMissing(kind) ? Promise.reject(notRunningError(kind)) : undefined
    );
    hosted.catch(ignore("A call that waits gets the error"));
    return hosted;
  }

  /** Waits until the module's first load runs a kind or a projection too, and warns if it does not in time. */
  async #waitUntilRunning(isRunning: () => boolean, name: string): Promise<void> {
    if (isRunning()) return;
    const hostingTimeout = new Delay(systemClock, RELOAD_HOSTING_MS);
    this.#timeouts.add(hostingTimeout);
    const isOver = hostingTimeout.over.then(() => true);
    while (!isRunning() && !await Promise.race([this.#shared.changed, isOver]));
    hostingTimeout.end();
    this.#timeouts.delete(hostingTimeout);
    if (!isRunning() && !this.#isClosed) warn("kind-not-running", name, notRunningError(name).message);
  }
}

function notRunningError(name: string): CinemaError {
  return new CinemaError(
    `Cannot run "${name}": in the production server of Next.js, only the first Entities.open() of a store runs code, ` +
      "and its module does not run this. Call every host() and project() in the module that calls Entities.open()",
  );
}
