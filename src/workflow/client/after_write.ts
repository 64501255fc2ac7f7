/**
 * Corrects the error of a call that has stored something, and then fails in a further request.
 * @module
 */

import { HandlerAbandonedError, MessageError } from "../../actor/errors/message_errors.ts";

/**
 * Awaits a request that follows the call's write. If the request fails as `"not-delivered"`, the outcome becomes
 * `"unknown"`, because `"not-delivered"` would tell the caller that the whole call had no effect. `failure` is the
 * sentence with which the new error begins.
 */
export async function afterWrite<T>(request: Promise<T>, call: StoredCall, failure: string): Promise<T> {
  try {
    return await request;
  } catch (cause) {
    if (!(cause instanceof MessageError) || cause.outcome !== "not-delivered") throw cause;
    const { entityId, messageType } = call;
    throw new HandlerAbandonedError(`${failure}. ${cause.message}`, { target: `/${entityId}`, messageType, cause });
  }
}

interface StoredCall {
  readonly entityId: string;
  readonly messageType: string;
}
