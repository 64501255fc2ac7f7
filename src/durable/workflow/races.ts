/**
 * Tells whether a command has lost a `Promise.race`, so that no message goes to a `receive` that nothing waits for.
 *
 * `race` and `any` give the same resolving function to the `then` of each of their promises, and `all` the same
 * rejecting one. Once one promise has called it, the others call it in vain.
 * @module
 */

type Handler = ((value: never) => unknown) | null | undefined;

/** Anonymous handlers that a promise has called. */
const called: WeakSet<object> = new WeakSet();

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

  /** A pending promise with its resolving functions. */
  static pending(): PromiseWithResolvers<unknown> & { readonly promise: CommandPromise<unknown> } {
    return this.withResolvers() as ReturnType<typeof CommandPromise.pending>;
  }

  /** Whether the code has used it in any way. */
  get isUsed(): boolean {
    return this.#uses > 0 || this.#handlers !== undefined;
  }

  /** Whether it was used only in races that are decided. Another use makes it count again. */
  get hasLost(): boolean {
    const handlers = this.#handlers;
    return handlers !== undefined && this.#uses <= handlers.length && handlers.every((pair) => pair.some(isSpent));
  }

  override then<A = T, B = never>(
    fulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    (this.#handlers ??= []).push([fulfilled, rejected]);
    isDeriving = true;
    try {
      return super.then(noting(fulfilled), noting(rejected));
    } finally {
      isDeriving = false;
    }
  }
}

function noting<V, R>(handler: ((value: V) => R) | null | undefined): typeof handler {
  if (typeof handler !== "function" || handler.name !== "") return handler;
  return (value) => {
    called.add(handler);
    return handler(value);
  };
}

/** Whether calling the handler has no effect any more. Only the platform's own are known to work once. */
function isSpent(handler: Handler): boolean {
  return typeof handler === "function" && called.has(handler) &&
    Function.prototype.toString.call(handler).includes("[native code]");
}
