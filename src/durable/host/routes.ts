/**
 * Routes messages to actors by key, within this process or across a cluster.
 * @module
 */

import type { SendOptions, SendResult, TrySendResult } from "../../addr.ts";
import type { AnyMessage } from "../../message.ts";

/** See the module. A stream is the kind and the key of an actor. */
export interface Routes {
  /** Asks an actor. */
  send(stream: string, message: AnyMessage, options?: SendOptions): Promise<unknown>;
  /** Tells an actor. */
  tell(stream: string, message: AnyMessage, options?: SendOptions): Promise<SendResult>;
  /** Tells an actor without waiting. */
  tryTell(stream: string, message: AnyMessage): TrySendResult;
}
