/**
 * Builds objects whose optional fields are absent, rather than `undefined`.
 * @module
 */

/** An object with this field, or an empty one if the value is undefined. */
export function optional<K extends string, V>(name: K, value: V | undefined): { readonly [P in K]?: V } {
  return value === undefined ? {} : { [name]: value } as { readonly [P in K]?: V };
}

/** `T` with every key required, so that the compiler reports a field that a copy omits. */
export type EveryField<T> = { readonly [K in keyof Required<T>]: T[K] };
