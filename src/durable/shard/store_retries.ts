/**
 * Reports the store's refusals of Cinema's own work. No caller gets these errors, so whoever retries must report them.
 * @module
 */

import { type ActorSystem, runtimeOf } from "../../actor/system.ts";
import { NotStoredError, StoreError } from "../../keyed/errors.ts";

/**
 * Logs an error after which work of `kind` is retried, if the store has refused that work. An outage is left to the
 * heartbeat, and after the loss of a shard, its next owner does the work.
 */
export function reportRetry(system: ActorSystem, kind: string, error: unknown): void {
  if (!(error instanceof NotStoredError || error instanceof StoreError)) return;
  // A cause from another node has its name and fields, but not its class.
  const { name, reason } = Object(error instanceof NotStoredError ? error.cause : error);
  if (name === "ShardLostError" || reason === "unreachable") return;
  const message = `Work of "${kind}" waits for the store, and is retried: ${error.message}`;
  runtimeOf(system).reports.log({ level: "error", code: "store-refused", subject: kind, message, error }, kind);
}
