/**
 * Makes `instanceof` work across copies of this library.
 *
 * A program has two copies when its packages need different versions. Each has classes of its own then, and a
 * `Rejection` that a handler throws from one of them would be an unknown error, and so a failure, to the other.
 * @module
 */

const isInstance = Function.prototype[Symbol.hasInstance];

/** Lets `value instanceof type` be true for the instances of the class with this name in any copy of the library. */
export function brand(type: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`@cinema/cinema ${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // Subclasses inherit this method, but need the ordinary check.
      if (this !== type) return isInstance.call(this as () => void, value);
      return typeof value === "object" && value !== null && mark in value;
    },
  });
}
