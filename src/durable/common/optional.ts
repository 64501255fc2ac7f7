/**
 * Builds objects whose optional fields are absent, rather than `undefined`.
 * @module
 */

/** An object with this field, or an empty one if the value is undefined. */
export function optional<K extends string, V>(name: K, value: V | undefined): { readonly [P in K]?: V } {
  return value === undefined ? {} : { [name]: value } as { readonly [P in K]?: V };
}

/** `T` without optional fields, so that the compiler finds one that a copy has left out. */
export type EveryField<T> = { readonly [K in keyof Required<T>]: T[K] };
