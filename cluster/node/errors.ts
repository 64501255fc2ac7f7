/**
 * The errors of the cluster layer.
 * @module
 */

import { CinemaError, MessageError } from "../../mod.ts";
import { brand } from "../../src/actor/spi.ts";

/**
 * Thrown when this node knows no actor of the target's name. No handler has seen the message. A new name takes up to
 * about a second to spread, unless it came in a message from another node. `ClusterNode.waitForActor` waits for it.
 *
 * @example
 * ```ts
 * import { ask, MethodActor } from "@cinema/cinema";
 * import { ClusterClient, ClusterNode, NoActorError } from "@cinema/cinema/cluster";
 * import { MemoryNetwork, protocol } from "@cinema/cinema/remote";
 * import { assertRejects } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 * const GreeterProtocol = protocol(Greeter, ["greet"]);
 *
 * await using node = new ClusterNode("node-1", "node-1:7001", { transport: new MemoryNetwork() });
 * await node.join([]);
 * const greeter = new ClusterClient(node).remoteAddr("greeter", GreeterProtocol);
 * await assertRejects(() => ask(greeter).greet(), NoActorError);
 * ```
 */
export class NoActorError extends MessageError {
  static {
    brand(this, "NoActorError");
  }

  /** The name of the class. */
  override name = "NoActorError";
  /** What became of the message. */
  readonly outcome: "not-delivered" = "not-delivered";
}

/**
 * The error with which the connection to a node is closed because that node is down, has left or has restarted, or
 * because this node has left. An ask in flight fails with a `ConnectionLostError` that has this error as its `cause`,
 * unless the connection broke first, as when the node's process is killed. To learn what became of the message, read
 * the `outcome` of the `ConnectionLostError`.
 *
 * @example
 * ```ts
 * import { NodeDownError } from "@cinema/cinema/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * const error = new NodeDownError("The node node-2 is down", { node: "node-2" });
 * assertEquals(error.node, "node-2");
 * ```
 */
export class NodeDownError extends CinemaError {
  static {
    brand(this, "NodeDownError");
  }

  /** The name of the class. */
  override name = "NodeDownError";
  /** The id of the node. */
  readonly node: string;

  /** Called by the cluster; applications rarely need to create this error. */
  constructor(message: string, options: { readonly node: string }) {
    super(message);
    this.node = options.node;
  }
}

/**
 * Why a join failed:
 *
 * - `"cluster"`: the seed has a different cluster name or protocol version;
 * - `"id-taken"`: a live node at another address has the same id;
 * - `"unreachable"`: no member can connect to this node's advertised address;
 * - `"key"`: the seed and this node have no key in common;
 * - `"closed"`: this node left, or another join began, before the join completed.
 */
export type JoinErrorCode = "cluster" | "id-taken" | "unreachable" | "key" | "closed";

/**
 * Thrown when {@linkcode ClusterNode.join} fails. The node has not become a member, and does not retry automatically.
 *
 * For `"key"` and `"cluster"`, use the same `key` and `clusterName` on all nodes. `"id-taken"` and `"unreachable"` are
 * thrown only after a minute of retries. For the first, use another id. For the second, check `advertise` and the
 * firewall.
 *
 * @example
 * ```ts
 * import { ClusterNode, JoinError } from "@cinema/cinema/cluster";
 * import { MemoryNetwork } from "@cinema/cinema/remote";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * const transport = new MemoryNetwork();
 * await using blue = new ClusterNode("node-1", "node-1:7001", { transport, clusterName: "blue" });
 * await blue.join([]);
 * await using green = new ClusterNode("node-2", "node-2:7001", { transport, clusterName: "green" });
 * const { code } = await assertRejects(() => green.join(["node-1:7001"]), JoinError);
 * assertEquals(code, "cluster");
 * ```
 */
export class JoinError extends CinemaError {
  static {
    brand(this, "JoinError");
  }

  /** The name of the class. */
  override name = "JoinError";
  /** Why the join failed. */
  readonly code: JoinErrorCode;

  /** Called by the cluster; applications rarely need to create this error. */
  constructor(message: string, options: ErrorOptions & { readonly code: JoinErrorCode }) {
    super(message, options);
    this.code = options.code;
  }
}
