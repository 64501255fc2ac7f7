/**
 * Lets an actor have an address and a mailbox before its instance exists.
 * @module
 */

import { Actor } from "../../actor.ts";
import type { AnyMessage } from "../../message.ts";
import { ACTIVITY } from "./durable_hooks.ts";

/** What a factory returns in order to be called again when the actor may start; see `STARTS_AFTER`. */
export class Placeholder extends Actor<AnyMessage> {
  /** `describeWait` says what the actor waits for, in the timeout of an ask. */
  constructor(describeWait: () => string | undefined) {
    super();
    Object.assign(this, { [ACTIVITY]: describeWait });
  }
}
