/**
 * The messages of a shard, and their protocol.
 * @module
 */

import type { MessagesOf } from "@cinema/cinema";
import { json, type Protocol, protocol } from "@cinema/cinema/remote";
import type { Shard } from "./shard.ts";

/** What other nodes may ask of a shard. Only its own process can expire or release sessions. */
export type SessionMessage = Exclude<MessagesOf<Shard>, { type: "expire" | "release" }>;

export const SessionProtocol: Protocol<SessionMessage> = protocol({
  put: { name: "session.Put", request: json(), reply: json() },
  get: { name: "session.Get", request: json(), reply: json() },
  touch: { name: "session.Touch", request: json(), reply: json() },
  delete: { name: "session.Delete", request: json(), reply: json() },
  adopt: { name: "session.Adopt", request: json(), reply: json() },
});
