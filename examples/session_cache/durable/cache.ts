/**
 * The cache with a database: a durable actor for each session.
 * @module
 */

import type { Entities, EntityRef } from "@cinema/cinema/durable";
import type { Cache, Session } from "../cache.ts";
import { type SessionMessage, Sessions, UserSession } from "./sessions.ts";

/** Hosts this node's share of the sessions, and reaches all of them. */
export class DurableCache implements Cache {
  readonly #entities: Entities;

  constructor(entities: Entities) {
    this.#entities = entities;
    entities.host(Sessions, () => new UserSession({ session: null }));
  }

  async put(key: string, session: Session, ttlMs: number): Promise<null> {
    await this.#at(key).send({ type: "put", session, ttlMs });
    return null;
  }
  get(key: string): Promise<Session | null> {
    return this.#at(key).send({ type: "get" });
  }
  touch(key: string, ttlMs: number): Promise<boolean> {
    return this.#at(key).send({ type: "touch", ttlMs });
  }
  delete(key: string): Promise<boolean> {
    return this.#at(key).send({ type: "end" });
  }

  /** With an idempotency key, a message is retried when its node dies, and still takes effect once. */
  #at(key: string): EntityRef<SessionMessage> {
    return this.#entities.at(Sessions, key, { idempotencyKey: crypto.randomUUID() });
  }
}
