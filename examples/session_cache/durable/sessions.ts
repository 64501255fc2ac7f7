/**
 * Sessions: a durable actor for each. It does not know that there are several nodes.
 * @module
 */

import type { MessagesOf } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, type Entity, entity } from "@cinema/cinema/durable";
import type { Session } from "../cache.ts";

export const Sessions: Entity<MessagesOf<UserSession>> = entity<UserSession>("session");

export class UserSession extends DurableMethodActor<{ session: Session | null }> {
  /** Keeps a session for `ttlMs`. */
  put({ session, ttlMs }: { session: Session; ttlMs: number }, ctx: DurableContextOf<UserSession>): void {
    this.state.session = session;
    ctx.runLater(ttlMs, { type: "end" }); // replaces the earlier timer
  }

  get(): Session | null {
    return this.state.session;
  }

  /** Extends the session to `ttlMs` from now, and returns whether it exists. */
  touch({ ttlMs }: { ttlMs: number }, ctx: DurableContextOf<UserSession>): boolean {
    if (this.state.session === null) return false;
    ctx.runLater(ttlMs, { type: "end" });
    return true;
  }

  /** Ends the session, on request or when it expires, and returns whether it existed. */
  end(_: object, ctx: DurableContextOf<UserSession>): boolean {
    ctx.delete();
    return this.state.session !== null;
  }
}
