/**
 * Converts a method call into a message. Browsers load this module too, so it is small and imports nothing.
 * @module
 */

/** An address of any kind. */
export interface AnyAddress {
  send(message: object, options: unknown): Promise<unknown>;
}

/** Whether a property stands for a message. Awaiting, printing or serializing an object must not send one. */
export function isMethodName(name: string | symbol): name is string {
  return typeof name === "string" && !(name in { then: 0, toJSON: 0 });
}

/** The function that sends its fields as a message of this type. `hint` gives the remedy for wrong fields. */
export function methodOf(
  to: AnyAddress,
  type: string,
  hint: (type: string, fields: unknown) => string = () => "",
): (fields?: object, options?: unknown) => Promise<unknown> {
  return (given, options) => {
    const fields = given === undefined ? {} : given;
    // A copy of anything but a plain object would lose something: a number its value, an instance its methods.
    const prototype = Object.getPrototypeOf(fields ?? 0);
    const isPlain = prototype === Object.prototype || !prototype || !Object.getPrototypeOf(prototype);
    if (isPlain && !("type" in fields)) return to.send({ type, ...fields }, options);
    const not = isPlain || fields === null ? "" : `, not an instance of ${fields.constructor?.name}`;
    const remedy = hint(type, fields) || (isPlain ? ", or wrap it: { payload }" : "");
    return Promise.reject(new TypeError(`Cannot call ${type}(): pass one plain object without "type"${not}${remedy}`));
  };
}
