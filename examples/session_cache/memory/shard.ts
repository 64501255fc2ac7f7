/**
 * The sessions of one node. Their number is limited, and each has a timer that ends it.
 * @module
 */

import { Actor, type Context, type Message, type TimerHandle } from "@cinema/cinema";
import type { Session } from "../cache.ts";
import type { Adopt, Delete, Get, MovingSession, Put, SessionMessage, Touch } from "./messages.ts";

/** A session has expired. Like `Release` it has no codec, so only this process can send it. */
interface Expire extends Message {
  type: "expire";
  key: string;
}
/** Removes and returns the sessions that `leaves` selects. */
interface Release extends Message<MovingSession[]> {
  type: "release";
  leaves: (key: string) => boolean;
}
export type ShardMessage = SessionMessage | Expire | Release;

interface Entry {
  readonly session: Session;
  readonly expiresAt: number;
  readonly timer: TimerHandle;
}

export class Shard extends Actor<ShardMessage> {
  readonly #sessionsMax: number;
  /** The sessions by key, from the least to the most recently used. */
  readonly #entries = new Map<string, Entry>();

  constructor(sessionsMax: number) {
    super();
    this.#sessionsMax = sessionsMax;
  }

  put({ key, session, ttlMs }: Put, ctx: Context<ShardMessage>): string | null {
    this.#keep({ key, session, ttlMs }, ctx);
    return this.#makeRoom();
  }

  get({ key }: Get): Session | null {
    const entry = this.#entries.get(key);
    if (entry === undefined) return null;
    this.#entries.delete(key); // inserted again below, as the most recently used
    this.#entries.set(key, entry);
    return entry.session;
  }

  touch({ key, ttlMs }: Touch, ctx: Context<ShardMessage>): boolean {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#keep({ key, session: entry.session, ttlMs }, ctx);
    return entry !== undefined;
  }

  delete({ key }: Delete): boolean {
    return this.#drop(key);
  }

  adopt({ key, session, ttlMs }: Adopt, ctx: Context<ShardMessage>): boolean {
    if (this.#entries.has(key)) return false; // a new session was created here before the old one arrived
    this.#keep({ key, session, ttlMs }, ctx);
    this.#makeRoom();
    return true;
  }

  expire({ key }: Expire): void {
    this.#drop(key);
  }

  release({ leaves }: Release, ctx: Context<ShardMessage>): MovingSession[] {
    const moving = Array.from(this.#entries).filter(([key]) => leaves(key));
    for (const [key] of moving) this.#drop(key);
    const now = ctx.system.clock.now();
    return moving.map(([key, { session, expiresAt }]) => ({ key, session, ttlMs: Math.max(0, expiresAt - now) }));
  }

  #keep({ key, session, ttlMs }: MovingSession, ctx: Context<ShardMessage>): void {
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
