/**
 * The envelope in which a user's message is told to the journal of a workflow.
 * @module
 */

import type { AnyMessage } from "../../../actor/message.ts";
import { treeOfText } from "../../../values/decode.ts";
import { within } from "../../../values/encode.ts";

/** A stored tell or timer, as far as a report needs it. Only an envelope has the fields after `type`. */
interface StoredMessage {
  readonly type: string;
  readonly message?: AnyMessage;
  /** The sender's entity id. It is absent in a tell from SQL, and in one that an earlier release has stored. */
  readonly "~from"?: string;
}

/** Puts an encoded message of the actor `sender` into the envelope. */
export function tellForWorkflow(text: string, sender: string): string {
  return within(text, (json) => `{"type":"deliverByTell","message":${json},"~from":${JSON.stringify(sender)}}`);
}

/** The type of a stored message as its sender wrote it, and that sender's id if it is known. */
export function describeStored(text: string): { readonly messageType: string; readonly sender?: string } {
  const { type, message, "~from": from } = treeOfText(text) as StoredMessage;
  if (type !== "deliverByTell" || message === undefined) return { messageType: type };
  return from === undefined ? { messageType: message.type } : { messageType: message.type, sender: `/${from}` };
}
