/**
 * The messages of a shard, and their protocol.
 * @module
 */

import type { Message } from "@cinema/cinema";
import { json, type Protocol, protocol } from "@cinema/cinema/remote";
import type { Session } from "../cache.ts";

/** A session that moves to another shard. It carries its remaining time, because clocks may differ. */
export interface MovingSession {
  readonly key: string;
  readonly session: Session;
  readonly ttlMs: number;
}

/** Keeps a session for `ttlMs`. The reply is the key of a session that was evicted for it. */
export interface Put extends Message<string | null>, MovingSession {
  type: "put";
}
export interface Get extends Message<Session | null> {
  type: "get";
  key: string;
}
/** Extends a session to `ttlMs` from now. The reply is `false` if there is none. */
export interface Touch extends Message<boolean> {
  type: "touch";
  key: string;
  ttlMs: number;
}
export interface Delete extends Message<boolean> {
  type: "delete";
  key: string;
}
/** Takes over a session from another shard. The reply is `false` if a newer session has its key. */
export interface Adopt extends Message<boolean>, MovingSession {
  type: "adopt";
}
export type SessionMessage = Put | Get | Touch | Delete | Adopt;

export const SessionProtocol: Protocol<SessionMessage> = protocol({
  put: { name: "session.Put", request: json(), reply: json() },
  get: { name: "session.Get", request: json(), reply: json() },
  touch: { name: "session.Touch", request: json(), reply: json() },
  delete: { name: "session.Delete", request: json(), reply: json() },
  adopt: { name: "session.Adopt", request: json(), reply: json() },
});
