/**
 * Addresses in messages to entities, which only in-memory actors accept. A sender need not know how a kind is hosted,
 * so it marks its copy of the message, and the first node that knows the kind to be durable rejects a marked message.
 * @module
 */

import { watchableOf } from "../actor/runtime/life/watchable.ts";
import { cellOf } from "../actor/runtime/sending/sending.ts";
import type { AnyMessage } from "../actor/message.ts";
import { MessageRefusedError } from "../actor/errors/message_errors.ts";
import { valueOfText } from "../values/decode.ts";
import type { LiveWriter } from "../values/live.ts";
import { Delivery } from "./delivery.ts";
import { encode } from "./value/storable.ts";

/** The copies of messages that have addresses. A mark on the message itself would be visible to its handler. */
export const messagesWithAddresses: WeakSet<AnyMessage> = new WeakSet();

/** Sets a message's addresses aside while the message is cloned by serialization. */
export class MessageAddresses implements LiveWriter {
  readonly raw = undefined;
  readonly #addresses: object[] = [];

  tagOf(part: object): Record<string, unknown> | undefined {
    const isOfOneActor = cellOf(part as never) !== undefined || watchableOf(part)?.knowsLife;
    return isOfOneActor ? { $Addr: this.#addresses.push(part) - 1 } : undefined;
  }

  /** Decodes the text that was written with this writer, and puts the addresses back. */
  copyFrom(text: string): AnyMessage {
    const type = { decode: (at: unknown) => this.#addresses[at as number] };
    const copy = valueOfText(text, { typeNamed: (name) => name === "Addr" ? type : undefined }) as AnyMessage;
    if (this.#addresses.length > 0) messagesWithAddresses.add(copy);
    return copy;
  }
}

/** Throws if a message has addresses, as if its sender had tried to store it. */
export function refuseAddresses(entityId: string, received: AnyMessage): void {
  const message = received instanceof Delivery ? received.message : received;
  if (!messagesWithAddresses.has(message)) return;
  try {
    encode(message, "the message");
  } catch (cause) {
    throw unsendableMessageError(entityId, message, cause);
  }
}

/** The error for a message that cannot be copied or stored. */
export function unsendableMessageError(entityId: string, message: AnyMessage, cause: unknown): MessageRefusedError {
  const about = { target: `/${entityId}`, messageType: String(message?.type), cause };
  const why = cause instanceof Error ? cause.message : String(cause);
  return new MessageRefusedError(`Cannot send "${about.messageType}" to ${about.target}: ${why}`, about);
}
