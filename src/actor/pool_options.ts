/**
 * The options of a pool, and of the address of a group in a cluster.
 * @module
 */

import type { AnyMessage } from "./message.ts";

/**
 * The strategy by which a pool chooses a worker for each message:
 *
 * - `"round-robin"`: each worker in turn;
 * - `"least-busy"`: the one with the fewest unfinished messages. For a worker on another node these are the asks of
 *   this node that have no reply yet, and its tells that have not reached the mailbox. An ask that has timed out or was
 *   cancelled counts while the other node's event loop is blocked;
 * - `{ key }`: the same worker for the same key, so that messages with one key keep their order. When a worker ends, or
 *   joins or leaves a cluster's group, only its keys move. In a list, keys belong to the workers' ids, whatever their
 *   order; a local worker without a name is known by its place in its first pool. If `key` throws or does not return a
 *   string, the message is refused.
 *
 * The first two skip a worker that is known to be unable to answer, while another can.
 *
 * With `"least-busy"`, some workers look idle while they can answer, and so get most messages: a pool that routes by
 * key or comes from `client.pool`, and an address from `entities.at`. In place of such an address, give the pool an
 * ordinary actor that forwards each ask with a `LateReply`.
 *
 * If a pool is a worker of another pool, and both route by key, give them different routing keys. Otherwise the inner
 * pool may send everything to one worker.
 *
 * @typeParam M The messages that can be sent.
 */
export type Routing<M extends AnyMessage> = "round-robin" | "least-busy" | { readonly key: (msg: M) => string };

/**
 * Options for a {@linkcode pool}.
 *
 * @typeParam M The messages that can be sent.
 */
export interface PoolOptions<in M extends AnyMessage> {
  /**
   * How the pool chooses a worker for each message: `"round-robin"`, `"least-busy"` or `{ key }`.
   *
   * @default {"round-robin"}
   */
  readonly routing?: Routing<M>;
}
