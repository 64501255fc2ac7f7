/**
 * Guesses whether a plain promise, such as that of an async function, has lost a `Promise.race` for good. Only kinds
 * that are not strict need this, for `lost_messages.ts`; a strict kind is warned of the race itself. Frozen.
 * @module
 */

import { ignore } from "../../../internal/ignore.ts";

/** A call of a combinator of `Promise`. */
export interface Contest {
  /** Whether its result is known, or is not needed any more. */
  readonly isOver: boolean;
}

/** The execution in which a promise enters a race. */
export interface EntrantWatcher {
  /** Whether a combinator is being called. What that does with a promise is not a use. */
  isCombining(): boolean;
  /** The promise was fulfilled after its race was over. */
  lost(entrant: Entrant): void;
}

/** A plain promise in a race. It gets a prototype that notices its later uses. */
export class Entrant {
  static readonly #byPromise: WeakMap<object, Entrant> = new WeakMap();
  static readonly #prototype: object = Object.create(Promise.prototype, {
    constructor: {
      get(this: object): unknown {
        const entrant = Entrant.#byPromise.get(this);
        if (entrant !== undefined && !entrant.#watcher.isCombining()) entrant.#isUsed = true;
        return Promise;
      },
    },
  });

  readonly #watcher: EntrantWatcher;
  /** The latest race that it is in. */
  #race: Contest;
  /** Whether it is used outside of a race, or has counted in one. */
  #isUsed = false;
  #isFulfilled = false;

  private constructor(race: Contest, watcher: EntrantWatcher) {
    this.#watcher = watcher;
    this.#race = race;
  }

  /** Whether nobody has used its result yet. */
  get hasLost(): boolean {
    return !this.#isUsed;
  }

  /** Notes that a promise enters a race. */
  static enter(promise: Promise<unknown>, race: Contest, watcher: EntrantWatcher): void {
    const known = Entrant.#byPromise.get(promise);
    if (known !== undefined) {
      known.#race = race;
      known.#isUsed ||= known.#isFulfilled;
    } else if (Object.getPrototypeOf(promise) === Promise.prototype) {
      const entrant = new Entrant(race, watcher);
      promise.then(() => {
        entrant.#isFulfilled = true;
        if (entrant.#race.isOver) watcher.lost(entrant);
      }, ignore("The race handles it"));
      if (Reflect.setPrototypeOf(promise, Entrant.#prototype)) Entrant.#byPromise.set(promise, entrant);
    }
  }
}
