/**
 * Forwards the messages that a durable shard had accepted before it was lost or moved.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import { AskTimeoutError } from "../../actor/errors/ask_timeout_error.ts";
import { isUnawaited } from "../../keyed/delivery.ts";
import { NotStoredError } from "../../keyed/errors.ts";
import type { SharedShardHost } from "../shard/shard.ts";
import { IN_FLIGHT_WAIT_MS } from "../../sharding/limits.ts";
import type { Peers } from "../../sharding/protocol/peers.ts";
import { messageTaskOf, operationTaskOf } from "../../sharding/routing/shard_task.ts";
import type { ShardedKind } from "../../sharding/routing/sharded_kind.ts";

/** Connects a shard to its next owner. */
export function forwardingOf(
  kind: ShardedKind,
  { name, index, peers }: { readonly name: string; readonly index: number; readonly peers: Peers },
): Pick<SharedShardHost, "forward" | "forwarded" | "announce"> {
  return {
    async forward(entityId, received, signal) {
      const isTell = isUnawaited(received);
      let cause: unknown;
      try {
        const task = messageTaskOf(entityId, received, isTell ? "tell" : "ask");
        const result = await kind.enqueueForwarded(task, { signal });
        if (!isTell || result === "sent") return result;
        cause = kind.blockingReason(entityId);
      } catch (error) {
        if (!(error instanceof AskTimeoutError && error.outcome === "not-delivered")) throw error;
        cause = error.cause;
      }
      const text = `Cannot store "${received.type}" of /${entityId}: its shard was lost, and no node has taken it`;
      throw new NotStoredError(text, { target: `/${entityId}`, messageType: received.type, cause });
    },
    async forwarded(entityId) {
      // Use `status` as a barrier: requests to one actor stay in order, and it is answered immediately.
      await kind.enqueueForwarded(operationTaskOf(entityId, { name: "status" }), {}).catch(
        ignore("Any answer will do"),
      );
    },
    async announce(node, backlog) {
      if (node === peers.self) return;
      const options = { timeout: IN_FLIGHT_WAIT_MS, about: { target: node, messageType: "forwarding" } };
      const request = { type: "forwarding", kind: name, index, backlog } as const;
      await peers.ask(node, request, options).catch(ignore("The messages go anyway"));
    },
  };
}
