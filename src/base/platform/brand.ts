/**
 * Makes `instanceof` work across copies of this library.
 *
 * A program has two copies when its packages need different versions. Each copy has its own classes, so one copy would
 * treat the other's `Rejection` as an unknown error, and fail the actor.
 * @module
 */

const isInstance = Function.prototype[Symbol.hasInstance];

/** Decides whether `value` is an instance of a subclass that is not in its prototype chain. */
type Adopt = (type: { readonly name: string; readonly prototype: object }, value: object) => boolean;

/** The objects that `instanceof` may match with other classes than their own; see `stand_in.ts`. */
export const adoptable: WeakMap<object, Adopt> = new WeakMap();

/**
 * Lets `value instanceof type` be true for the instances of the class with this name in any copy of the library.
 * `onTest` gets each value that `instanceof` tests against the class itself.
 */
export function brand(type: { readonly prototype: object }, name: string, onTest?: (value: unknown) => void): void {
  const flag = Symbol.for(`@cinema/cinema ${name}`);
  Object.defineProperty(type.prototype, flag, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // Subclasses inherit this method, but need the ordinary check.
      if (this !== type) {
        return isInstance.call(this as () => void, value) || isAdoptedBy(this as () => void, value as object);
      }
      onTest?.(value);
      return typeof value === "object" && value !== null && flag in value;
    },
  });
}

function isAdoptedBy(type: () => void, value: object): boolean {
  return adoptable.get(value)?.(type, value) ?? false;
}
