/**
 * A message with the data needed to deduplicate it: an idempotency key, a timer, or the id of a tell.
 * @module
 */

import type { AnyMessage } from "../../message.ts";
import type { TellId, TimerRow } from "../store/turn.ts";

/** The source of a message that must be handled only once. */
export type Origin =
  /**
   * An idempotency key, whose answer is kept for `keptMs`. `content` is a hash that detects reuse of the key for
   * another message. With `marksReads`, the reply says if the message has changed nothing; see `unwrapRead`.
   */
  | {
    readonly kind: "key";
    readonly id: string;
    readonly content: string;
    readonly keptMs: number;
    readonly marksReads?: boolean;
  }
  /** A timer of the actor itself is due. */
  | { readonly kind: "timer"; readonly timer: Pick<TimerRow, "name" | "dueAt"> }
  /** Another actor has sent it within its turn. */
  | { readonly kind: "tell"; readonly id: TellId };

/** See the module. */
export class Delivery {
  /** The type of the message. */
  readonly type: string;
  readonly message: AnyMessage;
  readonly origin: Origin;

  /** Creates a delivery. */
  constructor(message: AnyMessage, origin: Origin) {
    this.type = message.type;
    this.message = message;
    this.origin = origin;
  }
}
