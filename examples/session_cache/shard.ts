/**
 * The sessions of one node. Their number is limited, and each has a timer that ends it.
 * @module
 */

import { type ContextOf, MethodActor, type TimerHandle } from "@cinema/cinema";

/** What the program keeps for a user: anything that JSON can hold. */
export interface Session {
  readonly user: string;
  readonly cart: readonly string[];
}

/** A session on its way to a shard. It carries its remaining time, because clocks may differ. */
interface MovingSession {
  readonly key: string;
  readonly session: Session;
  readonly ttlMs: number;
}

interface Entry {
  readonly session: Session;
  readonly expiresAt: number;
  readonly timer: TimerHandle;
}

export class Shard extends MethodActor {
  readonly #sessionsMax: number;
  /** The sessions by key, from the least to the most recently used. */
  readonly #entries = new Map<string, Entry>();

  constructor(sessionsMax: number) {
    super();
    this.#sessionsMax = sessionsMax;
  }

  /** Keeps a session for `ttlMs`. Returns the key of a session that was evicted for it. */
  put({ key, session, ttlMs }: MovingSession, ctx: ContextOf<Shard>): string | null {
    this.#keep({ key, session, ttlMs }, ctx);
    return this.#makeRoom();
  }

  get({ key }: { key: string }): Session | null {
    const entry = this.#entries.get(key);
    if (entry === undefined) return null;
    this.#entries.delete(key); // inserted again below, as the most recently used
    this.#entries.set(key, entry);
    return entry.session;
  }

  /** Extends a session to `ttlMs` from now. Returns `false` if there is none. */
  touch({ key, ttlMs }: { key: string; ttlMs: number }, ctx: ContextOf<Shard>): boolean {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#keep({ key, session: entry.session, ttlMs }, ctx);
    return entry !== undefined;
  }

  delete({ key }: { key: string }): boolean {
    return this.#drop(key);
  }

  /** Takes over a session from another shard. Returns `false` if a newer session has its key. */
  adopt({ key, session, ttlMs }: MovingSession, ctx: ContextOf<Shard>): boolean {
    if (this.#entries.has(key)) return false; // a new session was created here before the old one arrived
    this.#keep({ key, session, ttlMs }, ctx);
    this.#makeRoom();
    return true;
  }

  expire({ key }: { key: string }): void {
    this.#drop(key);
  }

  /** Removes and returns the sessions that `leaves` selects. */
  release({ leaves }: { leaves: (key: string) => boolean }, ctx: ContextOf<Shard>): MovingSession[] {
    const moving = Array.from(this.#entries).filter(([key]) => leaves(key));
    for (const [key] of moving) this.#drop(key);
    const now = ctx.system.clock.now();
    return moving.map(([key, { session, expiresAt }]) => ({ key, session, ttlMs: Math.max(0, expiresAt - now) }));
  }

  #keep({ key, session, ttlMs }: MovingSession, ctx: ContextOf<Shard>): void {
    this.#drop(key);
    const timer = ctx.runLater(ttlMs, { type: "expire", key });
    this.#entries.set(key, { session, expiresAt: ctx.system.clock.now() + ttlMs, timer });
  }

  #drop(key: string): boolean {
    this.#entries.get(key)?.timer.cancel(); // also removes an `expire` that is waiting in the mailbox
    return this.#entries.delete(key);
  }

  /** If there are too many sessions, evicts the least recently used one. */
  #makeRoom(): string | null {
    if (this.#entries.size <= this.#sessionsMax) return null;
    const [oldest = null] = this.#entries.keys();
    if (oldest !== null) this.#drop(oldest);
    return oldest;
  }
}
