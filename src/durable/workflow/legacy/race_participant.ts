/**
 * Guesses whether a plain promise, such as that of an async function, has lost a `Promise.race` for good. Only kinds
 * that are not strict need this, for `lost_messages.ts`; a strict kind is warned of the race itself. Frozen.
 * @module
 */

import { WAITS_MAX } from "../limits.ts";

/** A call of a combinator of `Promise`. */
export interface Contest {
  /** Whether its result is known, or is not needed any more. */
  readonly isOver: boolean;
}

/** The execution in which a promise enters a race. */
export interface ParticipantWatcher {
  /** The promise was fulfilled after its race was over. */
  lost(participant: RaceParticipant): void;
}

type ThenCallback = (value: unknown) => unknown;

/** Notes the result of the promise that is its `this`, and passes it on to the handler of a race. */
type Relay = (this: object, handler: ThenCallback, value: unknown) => void;

/** As much of a promise as a combinator uses. */
export interface Thenable {
  then(fulfilled: ThenCallback, rejected: ThenCallback): unknown;
}

/**
 * A plain promise in a race. It gets a prototype that notices its later uses. A wide fan-out has 150,000 of them, so
 * this object is made only once something happens to the promise, and it shares the race's own call of `then`. A race
 * watches only as many promises as a workflow may have waits.
 */
export class RaceParticipant {
  /** Whether a combinator is being called. What that does with a promise is not a use. */
  static isCombining: () => boolean;

  static readonly #byPromise: WeakMap<object, RaceParticipant> = new WeakMap();
  static readonly #relays: WeakMap<Contest, { readonly relay: Relay; watched: number }> = new WeakMap();
  static readonly #prototype: object = Object.create(Promise.prototype, {
    constructor: {
      get(this: object): unknown {
        if (!RaceParticipant.isCombining()) RaceParticipant.#of(this).#isUsed = true;
        return Promise;
      },
    },
  });

  /** The latest race that it is in, unless that is its first. */
  #race: Contest | undefined;
  /** Whether it is used outside of a race, or has counted in one. */
  #isUsed = false;
  #isFulfilled = false;

  /** Whether nobody has used its result yet. */
  get hasLost(): boolean {
    return !this.#isUsed;
  }

  /** Notes that a promise enters a race, and returns what the race gets in its place. */
  static enter(promise: Promise<unknown>, race: Contest, watcher: ParticipantWatcher): Thenable {
    const prototype: unknown = Object.getPrototypeOf(promise);
    if (prototype === RaceParticipant.#prototype) {
      const known = RaceParticipant.#of(promise);
      known.#race = race;
      known.#isUsed ||= known.#isFulfilled;
    }
    if (prototype !== Promise.prototype) return promise;
    if (!RaceParticipant.#relays.has(race)) {
      RaceParticipant.#relays.set(race, { relay: RaceParticipant.#newRelay(race, watcher), watched: 0 });
    }
    const ofRace = RaceParticipant.#relays.get(race)!;
    if (++ofRace.watched > WAITS_MAX) return promise;
    Reflect.setPrototypeOf(promise, RaceParticipant.#prototype);
    return { then: (fulfilled, rejected) => promise.then(ofRace.relay.bind(promise, fulfilled), rejected) };
  }

  static #of(promise: object): RaceParticipant {
    let participant = RaceParticipant.#byPromise.get(promise);
    if (participant === undefined) RaceParticipant.#byPromise.set(promise, participant = new RaceParticipant());
    return participant;
  }

  static #newRelay(race: Contest, watcher: ParticipantWatcher): Relay {
    return function (this: object, handler: ThenCallback, value: unknown): void {
      const participant = RaceParticipant.#of(this);
      participant.#isFulfilled = true;
      if ((participant.#race ?? race).isOver) watcher.lost(participant);
      handler(value);
    };
  }
}
