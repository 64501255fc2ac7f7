/**
 * Sessions: a durable actor for each. It does not know that there are several nodes.
 * @module
 */

import type { Message } from "@cinema/cinema";
import { DurableActor, type DurableContext, type Entity, entity } from "@cinema/cinema/durable";
import type { Session } from "../cache.ts";

/** Keeps a session for so long. */
export interface Put extends Message {
  readonly type: "put";
  readonly session: Session;
  readonly ttlMs: number;
}
export interface Get extends Message<Session | null> {
  readonly type: "get";
}
/** Gives the session so long to live from now on; false where there is none. */
export interface Touch extends Message<boolean> {
  readonly type: "touch";
  readonly ttlMs: number;
}
/** Ends the session, by hand or because its time is over; false where there is none. */
export interface End extends Message<boolean> {
  readonly type: "end";
}
export type SessionMessage = Put | Get | Touch | End;

export const Sessions: Entity<SessionMessage> = entity<SessionMessage>("session");

export class UserSession extends DurableActor<SessionMessage, { session: Session | null }> {
  put({ session, ttlMs }: Put, ctx: DurableContext<SessionMessage>): void {
    this.state.session = session;
    ctx.runLater(ttlMs, { type: "end" }); // in place of the time that it had before
  }

  get(): Session | null {
    return this.state.session;
  }

  touch({ ttlMs }: Touch, ctx: DurableContext<SessionMessage>): boolean {
    if (this.state.session === null) return false;
    ctx.runLater(ttlMs, { type: "end" });
    return true;
  }

  end(_: End, ctx: DurableContext<SessionMessage>): boolean {
    ctx.delete();
    return this.state.session !== null;
  }
}
