/**
 * The object that `ask` returns. Pages load it too, so it imports nothing.
 * @module
 */

/** An address of any kind. */
interface Sender {
  send(message: object, options: unknown): Promise<unknown>;
}

const METHODS: ProxyHandler<{ readonly to: Sender }> = {
  get({ to }, type) {
    // Awaiting, printing or serializing the object must not send a message.
    if (typeof type !== "string" || type === "then" || type === "toJSON" || type in {}) {
      return Reflect.get({}, type);
    }
    return (given?: object, options?: unknown) => {
      const fields = given === undefined ? {} : given;
      if (isPlain(fields) && !("type" in fields)) return to.send({ type, ...fields }, options);
      return Promise.reject(new TypeError(`Cannot call ${type}(): pass one plain object, without "type"`));
    };
  },
};

/** A copy of anything else would lose something: a number its value, an instance its methods. */
function isPlain(value: unknown): boolean {
  // The prototype of a plain object is null, or the `Object.prototype` of any realm.
  const prototype = Object.getPrototypeOf(value ?? 0);
  return !prototype || !Object.getPrototypeOf(prototype);
}

/** An object on which each method sends the message of its name. */
export function stubOf(to: unknown): unknown {
  // deno-lint-ignore cinema/plain-language -- An address does not know the names of its messages at run time.
  return new Proxy({ to: to as Sender }, METHODS);
}
