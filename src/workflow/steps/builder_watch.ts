/**
 * Follows the chains of calls that begin at a transaction of Drizzle or Kysely, to see which queries are sent and which
 * are only built. It uses only their public methods, and changes none of their objects.
 * @module
 */

/** The methods that may send a query. `next` is that of a stream of rows. */
const SENDING_METHODS = /^(execute(Query|TakeFirst(OrThrow)?)?|explain|all|next|transaction)$/;

/** The methods that make a Drizzle query awaitable. Calling one sends the query. */
const AWAITING_METHODS = /^(then|catch|finally)$/;

/** Matches the paths of the objects, other than `tx`, from which queries can be built. */
const BUILDER_ROOT = /^tx\.(schema|query|query\.[^.(]+)$/;

/** Whether a value is a transaction of Drizzle or Kysely. */
export function isQueryBuilder(tx: unknown): tx is object {
  const { constructor, isTransaction, getExecutor } = (tx ?? {}) as Record<string, unknown>;
  const isDrizzle = typeof constructor === "function" && Symbol.for("drizzle:entityKind") in constructor;
  return isDrizzle || (isTransaction === true && typeof getExecutor === "function");
}

/** Watches the query builders of one attempt of a `transaction` step, to see which queries are only built. */
export class BuilderWatch {
  readonly #send: (call: () => unknown) => unknown;
  /** The queries on which no method was called since they were built, each with the calls that built it. */
  readonly #unsent: Map<object, string> = new Map();

  /** `send` wraps each call that may send a query. It returns the call's result, or its own promise to block it. */
  constructor(send: (call: () => unknown) => unknown) {
    this.#send = send;
  }

  /** The call chains of the queries that were built, but neither sent nor embedded in another query. */
  get unsent(): string[] {
    return [...this.#unsent.values()];
  }

  /** Returns a proxy that tracks the calls on `builder`. `path` is the call chain that led to the builder. */
  watched(builder: object, path = "tx"): object {
    const get = (_: object, name: string | symbol): unknown => {
      const member: unknown = Reflect.get(builder, name);
      if (typeof name === "symbol" || name === "constructor") return member;
      const at = `${path}.${name}`;
      if (typeof member !== "function") {
        return BUILDER_ROOT.test(at) && isProxyable(member) ? this.watched(member, at) : member;
      }
      // A function may have members of its own, as Kysely's `fn` does.
      return Object.assign((...args: unknown[]) => this.#call(builder, name, args, `${at}()`), member);
    };
    // deno-lint-ignore cinema/plain-language -- A builder has private fields, and members that depend on its tables.
    return new Proxy(builder, { get });
  }

  #call(builder: object, name: string, args: unknown[], path: string): unknown {
    const call = (name: string, args: unknown[]): unknown => Reflect.get(builder, name).apply(builder, args);
    this.#unsent.delete(builder);
    if (AWAITING_METHODS.test(name)) {
      return Reflect.get(Promise.prototype, name).apply(this.#send(() => call("then", [])), args);
    }
    if (name === "transaction") args = args.map((arg) => this.#watchCallback(arg));
    const result = SENDING_METHODS.test(name) ? this.#send(() => call(name, args)) : call(name, args);
    // Drizzle's `with` returns its methods in a plain object. Any other plain object is data.
    if (!isProxyable(result) || (Object.getPrototypeOf(result) === Object.prototype && name !== "with")) return result;
    if (typeof Reflect.get(result, "execute") === "function") this.#unsent.set(result, path);
    return this.watched(result, path);
  }

  #watchCallback(arg: unknown): unknown {
    return typeof arg === "function" ? (inner: object): unknown => arg(this.watched(inner)) : arg;
  }
}

/** Whether a call chain can continue through a proxy of `value`. A proxy cannot replace a frozen object's members. */
function isProxyable(value: unknown): value is object {
  return typeof value === "object" && !Object.isFrozen(value) && !(value instanceof Promise) && !Array.isArray(value);
}
