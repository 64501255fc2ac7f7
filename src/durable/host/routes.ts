/**
 * How messages reach actors by key, within this process or across a cluster. An actor's `stream` is its kind and key.
 * @module
 */

import type { SendOptions, SendResult, TrySendResult } from "../../addr.ts";
import type { AnyMessage } from "../../message.ts";

/** The mailboxes of a group of actors. The methods are those of an address, with the actor as their first argument. */
export interface Mailboxes {
  send(stream: string, message: AnyMessage, options?: SendOptions): Promise<unknown>;
  doSend(stream: string, message: AnyMessage, options?: SendOptions): Promise<SendResult>;
  trySend(stream: string, message: AnyMessage): TrySendResult;
}

/** Finds the group to which an actor belongs. */
export interface Routes {
  /** @throws {MailboxClosedError} If no process can host the actor's kind. */
  to(stream: string): Mailboxes;
}
