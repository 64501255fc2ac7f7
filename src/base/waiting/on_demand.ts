/**
 * Modules that are loaded only when a program needs them, so that a bundler can leave them out of its first chunk.
 * @module
 */

import type { Clock } from "../clock.ts";
import { virtualTimeUnder } from "./virtual_time.ts";
import { importOutside } from "../platform/async_context.ts";

const ALL: OnDemand<unknown>[] = [];

/** A module that is imported at its first use. */
export class OnDemand<M> {
  /** The module, once it is here. A caller that has it from elsewhere may set it. */
  loaded: M | undefined;
  readonly #import: () => Promise<M>;

  constructor(load: () => Promise<M>) {
    this.#import = load;
    ALL.push(this);
  }

  /** Loads every module that the program may ask for later. Returns undefined if all are here. */
  static loadAll(clock: Clock): Promise<unknown> | undefined {
    const missing = ALL.filter(({ loaded }) => loaded === undefined);
    return missing.length === 0 ? undefined : Promise.all(missing.map((module) => module.load(clock)));
  }

  /** Resolves with the module. A virtual clock stands still while it loads. */
  async load(clock: Clock): Promise<M> {
    if (this.loaded !== undefined) return this.loaded;
    const loading = importOutside(this.#import);
    virtualTimeUnder(clock)?.waitFor(loading);
    return this.loaded = await loading;
  }
}
