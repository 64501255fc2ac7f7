/**
 * Guesses whether a plain promise, such as that of an async function, has lost a `Promise.race` permanently. Only kinds
 * that are not strict need this, for `lost_messages.ts`; a strict kind is warned of the race itself. Do not change the
 * behaviour of this module.
 * @module
 */

import { WAITS_MAX } from "../limits.ts";

/** A call of `Promise.race` or another combinator. */
export interface CombinatorCall {
  /** Whether the combinator has settled, or its result is no longer needed. */
  readonly isOver: boolean;
}

/** Observes the plain promises that one workflow execution passes to combinators. */
export interface ParticipantWatcher {
  /** The promise was fulfilled after its race was over. */
  lost(participant: RaceParticipant): void;
}

type ThenCallback = (value: unknown) => unknown;

/** Records that the promise `this` was fulfilled, and forwards the value to the combinator's handler. */
type Relay = (this: object, handler: ThenCallback, value: unknown) => void;

/** The subset of a promise that a combinator uses. */
export interface Thenable {
  then(fulfilled: ThenCallback, rejected: ThenCallback): unknown;
}

/**
 * Tracks a plain promise in a race, by giving it a prototype that detects later uses. A wide fan-out can have 150,000
 * promises, so this object is created lazily, and shares the race's own `then` call. A race tracks at most `WAITS_MAX`
 * promises.
 */
export class RaceParticipant {
  /** Whether a combinator is running. Its accesses to a promise do not count as uses. */
  static isCombining: () => boolean;

  static readonly #byPromise: WeakMap<object, RaceParticipant> = new WeakMap();
  static readonly #relays: WeakMap<CombinatorCall, { readonly relay: Relay; watched: number }> = new WeakMap();
  static readonly #prototype: object = Object.create(Promise.prototype, {
    constructor: {
      get(this: object): unknown {
        if (!RaceParticipant.isCombining()) RaceParticipant.#of(this).#isUsed = true;
        return Promise;
      },
    },
  });

  /** The most recent race that the promise entered; undefined while it has entered only one. */
  #race: CombinatorCall | undefined;
  /** Whether the promise was used outside a race, or entered another race after it was fulfilled. */
  #isUsed = false;
  #isFulfilled = false;

  /** Whether the promise's result is still unused. */
  get hasLost(): boolean {
    return !this.#isUsed;
  }

  /** Tracks a promise that is passed to a combinator, and returns the thenable to use in its place. */
  static enter(promise: Promise<unknown>, race: CombinatorCall, watcher: ParticipantWatcher): Thenable {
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

  static #newRelay(race: CombinatorCall, watcher: ParticipantWatcher): Relay {
    return function (this: object, handler: ThenCallback, value: unknown): void {
      const participant = RaceParticipant.#of(this);
      participant.#isFulfilled = true;
      if ((participant.#race ?? race).isOver) watcher.lost(participant);
      handler(value);
    };
  }
}
