/**
 * What a node of the session cache offers. `memory/` and `durable/` each implement it.
 * @module
 */

/** What the program keeps for a user: anything that JSON can hold. */
export interface Session {
  readonly user: string;
  readonly cart: readonly string[];
}

/** Reaches every session, whichever node has it. */
export interface Cache {
  /** Keeps a session for `ttlMs`. Resolves with the key of a session that was evicted for it, if any. */
  put(key: string, session: Session, ttlMs: number): Promise<string | null>;
  get(key: string): Promise<Session | null>;
  /** Extends a session to `ttlMs` from now. Resolves with whether it exists. */
  touch(key: string, ttlMs: number): Promise<boolean>;
  /** Resolves with whether the session existed. */
  delete(key: string): Promise<boolean>;
  /** The node that has a key at the moment, if the cache knows. */
  homeOf?(key: string): string | undefined;
}
