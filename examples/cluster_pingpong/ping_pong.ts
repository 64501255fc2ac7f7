/**
 * The actor, and the protocol that both nodes know.
 *
 * @module
 */

import { type MessagesOf, MethodActor } from "@cinema/cinema";
import { type Protocol, protocol } from "@cinema/cinema/remote";

/** Answers each ping. */
export class PingPong extends MethodActor {
  ping({ text }: { text: string }): string {
    return `pong: ${text}`;
  }
}

/** What other nodes may call. */
export const PingPongProtocol: Protocol<MessagesOf<PingPong>> = protocol(PingPong, ["ping"]);
