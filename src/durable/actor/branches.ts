/**
 * Tells whether an async handler has left something running. `Promise.all`, `race` and `any` settle while some of their
 * promises are still pending, and nothing else shows that. So they are wrapped for as long as any async handler runs.
 * @module
 */

import { contextOwner } from "../../internal/async_context.ts";
import type { Cell } from "../../internal/cell.ts";
import { Exchange, whenNothingIsExchanged } from "../../internal/exchange.ts";

type Combinator = (this: unknown, values: Iterable<unknown>) => unknown;

/** By the actor whose handler is running. */
const watched: Map<Cell | undefined, Branches> = new Map();

const combinators: Exchange = new Exchange(
  ["all", "race", "any"].map((name) => ({ of: () => Promise, name, wrap })),
  { isUnderneath: true },
);

function wrap(combine: Combinator): Combinator {
  return function (values) {
    return combine.call(this, watched.get(contextOwner())?.follow(values) ?? values);
  };
}

/** The promises that one handler has given to a combinator. It must be ended. */
export class Branches {
  readonly #cell: Cell;
  /** False on a platform that has no async contexts, or whose globals are frozen. */
  readonly #canTell: boolean;
  #pending = 0;

  /** Undefined if one can be made now. Otherwise the code of a workflow has its own wrappers in place for a moment. */
  static prepare(): Promise<void> | undefined {
    return combinators.isEntered ? undefined : whenNothingIsExchanged(unwrapIfUnused);
  }

  /** Must be called in the async context of `cell`, right after `prepare`. */
  constructor(cell: Cell) {
    this.#cell = cell;
    watched.set(cell, this);
    combinators.enter();
    this.#canTell = contextOwner() === cell && combinators.readOnly === undefined;
  }

  /** Whether one of them has not settled, or that cannot be known. */
  get mayBeRunning(): boolean {
    return this.#pending > 0 || !this.#canTell;
  }

  /** Yields the values as promises, as the combinator would make them, so that no thenable is started twice. */
  *follow(values: Iterable<unknown>): Iterable<unknown> {
    const settled = (): void => void this.#pending--;
    for (const value of values) {
      const promise = Promise.resolve(value);
      this.#pending++;
      promise.then(settled, settled);
      yield promise;
    }
  }

  /** Follows no further promises. */
  end(): void {
    watched.delete(this.#cell);
    if (watched.size === 0) whenNothingIsExchanged(unwrapIfUnused);
  }
}

function unwrapIfUnused(): void {
  if (watched.size === 0) combinators.leave();
}
