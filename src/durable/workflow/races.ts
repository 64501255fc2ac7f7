/**
 * Tells whether a command has lost a `Promise.race`, so that no message goes to a `receive` that nothing waits for.
 *
 * `race` and `any` give the same resolving function to the `then` of each of their promises, and `all` the same
 * rejecting one. Once one promise has called it, the others call it in vain.
 * @module
 */

type Handler = ((value: never) => unknown) | null | undefined;

/** The handlers of the promises that can lose, and whether any promise has called them. */
const called: WeakMap<object, boolean> = new WeakMap();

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
        if (#uses in this) this.#uses++;
        return Promise;
      },
    });
  }

  /** How often it was awaited, or given to a combinator. */
  #uses = 0;
  #handlers: (readonly [fulfilled: Handler, rejected: Handler])[] | undefined;

  /** A pending promise with its resolving functions. Only one that `canLose` keeps track of its handlers. */
  static pending(canLose: boolean): PromiseWithResolvers<unknown> & { readonly promise: CommandPromise<unknown> } {
    const pending = this.withResolvers() as ReturnType<typeof CommandPromise.pending>;
    if (canLose) pending.promise.#handlers = [];
    return pending;
  }

  /** Whether the code has used it in any way. */
  get isUsed(): boolean {
    return this.#uses > 0 || this.#handlers!.length > 0;
  }

  /** Whether it was used only in races that are decided. Another use makes it count again. */
  get hasLost(): boolean {
    const handlers = this.#handlers!;
    return handlers.length > 0 && this.#uses <= handlers.length && handlers.every((pair) => pair.some(isSpent));
  }

  override then<A = T, B = never>(
    fulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (this.#handlers !== undefined) {
      this.#handlers.push([fulfilled, rejected]);
      for (const one of [fulfilled, rejected]) {
        if (typeof one === "function" && !called.has(one)) called.set(one, false);
      }
    }
    isDeriving = true;
    try {
      return super.then(noting(fulfilled), noting(rejected));
    } finally {
      isDeriving = false;
    }
  }
}

function noting<V, R>(handler: ((value: V) => R) | null | undefined): typeof handler {
  if (typeof handler !== "function") return handler;
  return (value) => {
    if (called.has(handler)) called.set(handler, true);
    return handler(value);
  };
}

/** Whether calling the handler has no effect any more. Only the platform's own are known to work once. */
function isSpent(handler: Handler): boolean {
  return typeof handler === "function" && called.get(handler) === true && handler.name === "" &&
    Function.prototype.toString.call(handler).includes("[native code]");
}
