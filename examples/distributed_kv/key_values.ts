/**
 * What the shell needs of a store. `memory/` and `durable/` each implement it.
 *
 * @module
 */

/** The most keys that are listed at a time. */
export const KEYS_MAX = 100;

/** A key-value store that every node of the cluster can use. */
export interface KeyValues {
  /** Resolves with the value, or with `null` if the key has none. */
  get(key: string): Promise<string | null>;
  set(key: string, value: string): Promise<void>;
  /** Resolves with whether the key had a value. */
  delete(key: string): Promise<boolean>;
  /** Lists the first {@linkcode KEYS_MAX} keys that begin with `prefix`, in order. */
  keys(prefix: string): Promise<readonly string[]>;
  /** Describes the actors that hold the values, one a line. */
  actors(): Promise<readonly string[]>;
}
