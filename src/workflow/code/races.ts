/**
 * Tells whether a command has lost a race, so that no message goes to a `receive` that nothing waits for.
 *
 * `race` and `any` give the same resolving function to the `then` of each of their promises, and `all` the same
 * rejecting one. Once one promise has called it, later calls have no effect. A combinator within a race needs more: the
 * promise that those functions settle; see `combinators`. The context's own `race` is simpler: uses of a promise by a
 * cancelled branch are ignored.
 * @module
 */

import type { Exchangeable } from "../../base/platform/exchange.ts";
import { isThenable } from "../../base/waiting/thenable.ts";
import { markForeign, trackDerived, whenForeign } from "./bare_races.ts";
import { Branch } from "./branch.ts";

type ThenCallback = ((value: never) => unknown) | null | undefined;

interface ThenRegistration {
  readonly handlers: readonly ThenCallback[];
  readonly derived: CommandPromise<unknown>;
  readonly branch: Branch | undefined;
}

/** Whether each resolving function attached to a tracked promise has been called. */
const wasHandlerCalled: WeakMap<object, boolean> = new WeakMap();

/** Maps a combinator's handler to the promise that it settles. */
const combinatorByHandler: WeakMap<object, CommandPromise<unknown>> = new WeakMap();

/** For each tracked promise, the branches that awaited or combined it, with one entry per use. */
const usingBranches: WeakMap<object, Branch[]> = new WeakMap();

/** The result promise of the combinator call that is in progress, such as `Promise.race()`. */
let currentCombinator: CommandPromise<unknown> | undefined;

/** The input promise on which the running combinator is about to call `then`. */
let currentInput: Promise<unknown> | undefined;

/** Returns the active workflow execution, if any. Set by `combinators`. */
let activeRaceWatcher: () => RaceWatcher | undefined = () => undefined;

/** Whether `then` is looking up the class of the promise that it returns. */
let isDeriving = false;

/** The promise of a command, or one that `then` derives from it. It takes the same microtasks as a plain promise. */
export class CommandPromise<T> extends Promise<T> {
  static {
    // `await` and the combinators use a promise as it is only if its constructor is `Promise`. Otherwise they wrap it,
    // which would hide their handlers.
    Object.defineProperty(this.prototype, "constructor", {
      get(this: object): unknown {
        if (isDeriving) return CommandPromise;
        if (#useCount in this) CommandPromise.#noteUse(this);
        return Promise;
      },
    });
  }

  /** How often the promise was awaited or passed to a combinator. */
  #useCount = 0;
  /** The `then` calls on this promise; undefined if it does not track whether it has lost a race. */
  #reactions: ThenRegistration[] | undefined;

  /**
   * Creates a pending promise with its resolving functions. The promise tracks its handlers only if `canLose` is set.
   */
  static pending(canLose: boolean): PromiseWithResolvers<unknown> & { readonly promise: CommandPromise<unknown> } {
    const pending = this.withResolvers() as ReturnType<typeof CommandPromise.pending>;
    if (canLose) pending.promise.#reactions = [];
    return pending;
  }

  /** Whether the promise was awaited, chained or passed to a combinator. */
  get isUsed(): boolean {
    return this.#useCount > 0 || this.#reactions!.length > 0;
  }

  /** Whether workflow code has attached its own fulfillment callback with `then`. */
  get hasCallback(): boolean {
    return this.#reactions!.some(({ handlers: [fulfilled] }) =>
      typeof fulfilled === "function" && !isResolvingFunction(fulfilled)
    );
  }

  /**
   * Whether nothing waits for the promise any more, because it was used only by races that are decided or by branches
   * that are cancelled. If the code uses the promise again, this becomes false again.
   */
  get hasLost(): boolean {
    const reactions = this.#reactions!.filter(({ branch }) => !branch?.isCancelled);
    const uses = this.#useCount - (usingBranches.get(this)?.filter(({ isCancelled }) => isCancelled).length ?? 0);
    // Both `await` and a combinator read the promise's `constructor`, which counts as a use. Only a combinator then
    // calls `then`. So any use beyond those `then` calls must be an `await`.
    const isAwaited = uses > reactions.filter(({ handlers }) => handlers.some(isResolvingFunction)).length;
    return this.isUsed && !isAwaited &&
      reactions.every(({ handlers, derived }) => handlers.some(hasNoEffect) || derived.hasLost);
  }

  override then<A = T, B = never>(
    fulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const isCombined = currentInput === this;
    currentInput = undefined;
    // A combinator is calling `then` on a promise that cannot lose a race, such as a step's. The combinator records its
    // inputs itself and ignores the derived promise, so skip the tracking, which saves 400 bytes a step.
    if (isCombined && this.#reactions === undefined) return super.then(fulfilled, rejected);
    Branch.running?.markContextUsedOrEnded();
    isDeriving = true;
    const chained = !isCombined && activeRaceWatcher() ? () => markForeign(derived) : undefined;
    const derived = super.then(
      trackingHandler(fulfilled, chained),
      trackingHandler(rejected, chained),
    ) as CommandPromise<A | B>;
    isDeriving = false;
    if (chained !== undefined) {
      trackDerived(derived);
      whenForeign(this, chained);
    }
    if (this.#reactions === undefined) return derived;
    const handlers = [fulfilled, rejected];
    for (const handler of handlers.filter(isResolvingFunction)) {
      wasHandlerCalled.set(handler!, wasHandlerCalled.get(handler!) ?? false);
      if (currentCombinator !== undefined) combinatorByHandler.set(handler!, currentCombinator);
    }
    this.#reactions.push({ handlers, derived, branch: Branch.running });
    derived.#reactions = [];
    return derived;
  }

  /**
   * Counts a use of the promise. The method is static, because a private instance method would add a field to every
   * promise.
   */
  static #noteUse(promise: CommandPromise<unknown>): void {
    promise.#useCount++;
    const branch = Branch.running;
    branch?.markContextUsedOrEnded();
    if (branch === undefined || promise.#reactions === undefined) return;
    if (!usingBranches.has(promise)) usingBranches.set(promise, []);
    usingBranches.get(promise)!.push(branch);
  }
}

/** What the `Promise` combinator wrappers need from the active workflow execution. */
export interface RaceWatcher {
  /** Called when a workflow races a promise that the engine cannot cancel. */
  racedForeign(): void;
  /** Called when a combinator may settle before some of its inputs, and again if one of its inputs is foreign. */
  mayLeaveLosers(isForeign: boolean): void;
}

/**
 * Wrappers that let the combinators of `Promise` return a promise that can itself lose a race. There is no other way to
 * connect their inputs with their result. The platform still does the work, in the same microtasks.
 */
export function combinators(active: typeof activeRaceWatcher): Exchangeable[] {
  activeRaceWatcher = active;

  /** The minimal promise constructor that the native combinators accept as `this`. */
  class Race {
    constructor(start: (resolve: ThenCallback, reject: ThenCallback) => void) {
      const { promise, resolve, reject } = CommandPromise.pending(true);
      const onFulfilled = decidingHandler(promise, resolve);
      let hasFailed = false;
      const onRejected = decidingHandler(promise, (reason) => {
        if (!hasFailed && !wasHandlerCalled.get(onFulfilled!)) noteLosers(promise, activeRaceWatcher());
        hasFailed = true;
        reject(reason);
      });
      start(onFulfilled, onRejected);
      trackDerived(promise);
      return currentCombinator = promise;
    }

    static resolve(value: unknown): object {
      const promise = currentInput = Promise.resolve(value);
      trackCombinatorInput(value, currentCombinator!);
      return promise;
    }
  }

  const wrapper = (combine: (values: Iterable<unknown>) => object, hasLosers: boolean) =>
    function (this: unknown, values: Iterable<unknown>): object {
      const watcher = this === Promise ? activeRaceWatcher() : undefined;
      if (watcher === undefined) return combine.call(this, values);
      const outer = currentCombinator;
      try {
        const result = combine.call(Race, values);
        if (!hasLosers) return result;
        noteLosers(result, watcher);
        whenForeign(result, () => watcher.racedForeign());
        return result;
      } finally {
        currentCombinator = outer;
        currentInput = undefined;
      }
    };
  return (["race", "any", "all", "allSettled"] as const).map((name) => (
    { of: () => Promise, name, wrap: (combine) => wrapper(combine, name === "race" || name === "any") }
  ));
}

function noteLosers(combined: object, watcher: RaceWatcher | undefined): void {
  watcher?.mayLeaveLosers(false);
  whenForeign(combined, () => watcher?.mayLeaveLosers(true));
}

/** Tracks whether an input makes a combinator depend on a promise from outside the workflow context. */
function trackCombinatorInput(value: unknown, combined: CommandPromise<unknown>): void {
  if (value instanceof CommandPromise) whenForeign(value, () => markForeign(combined));
  else if (isThenable(value)) markForeign(combined);
}

/** Wraps a race's resolving function, so that any call marks the race as decided. */
function decidingHandler(race: CommandPromise<unknown>, settle: (value: unknown) => void): ThenCallback {
  const handler = (value: unknown): void => {
    wasHandlerCalled.set(handler, true);
    settle(value);
  };
  combinatorByHandler.set(handler, race);
  return handler;
}

/** Wraps a `then` handler to record that it ran, and to call `chained` if it returns a promise. */
function trackingHandler<V, R>(handler: ((value: V) => R) | null | undefined, chained?: () => void): typeof handler {
  if (typeof handler !== "function") return handler;
  return (value) => {
    if (wasHandlerCalled.has(handler)) wasHandlerCalled.set(handler, true);
    const result = handler(value);
    if (result instanceof Promise) chained?.();
    return result;
  };
}

/** Whether the handler is a native or race resolving function. Only those are known to ignore a second call. */
function isResolvingFunction(handler: ThenCallback): boolean {
  if (combinatorByHandler.has(handler!)) return true;
  return typeof handler === "function" && handler.name === "" &&
    (wasHandlerCalled.has(handler) || Function.prototype.toString.call(handler).includes("[native code]"));
}

/** Whether calling the handler has no effect any more. */
function hasNoEffect(handler: ThenCallback): boolean {
  return wasHandlerCalled.get(handler!) === true || combinatorByHandler.get(handler!)?.hasLost === true;
}
