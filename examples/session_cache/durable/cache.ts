/**
 * The cache with a database: a durable actor for each session.
 * @module
 */

import { ask, type MessagesOf } from "@cinema/cinema";
import type { Entities, EntityRef } from "@cinema/cinema/durable";
import type { Cache, Session } from "../cache.ts";
import { Sessions, UserSession } from "./sessions.ts";

/** Hosts this node's share of the sessions, and reaches all of them. */
export class DurableCache implements Cache {
  readonly #entities: Entities;

  constructor(entities: Entities) {
    this.#entities = entities;
    entities.host(Sessions, () => new UserSession({ session: null }));
  }

  async put(key: string, session: Session, ttlMs: number): Promise<null> {
    await ask(this.#at(key)).put({ session, ttlMs });
    return null;
  }
  get(key: string): Promise<Session | null> {
    return ask(this.#at(key)).get();
  }
  touch(key: string, ttlMs: number): Promise<boolean> {
    return ask(this.#at(key)).touch({ ttlMs });
  }
  delete(key: string): Promise<boolean> {
    return ask(this.#at(key)).end();
  }

  /** With an idempotency key, a message is retried when its node dies, and still takes effect once. */
  #at(key: string): EntityRef<MessagesOf<UserSession>> {
    return this.#entities.at(Sessions, key, { idempotencyKey: crypto.randomUUID() });
  }
}
