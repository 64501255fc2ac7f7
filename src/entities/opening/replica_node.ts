/**
 * The type of `entities.node`. It is a separate interface, because `ClusterNode` depends on the types of a server
 * runtime.
 * @module
 */

import type { MessagesOf } from "../../actor/actor.ts";
import type { ClusterEvent, ClusterMember } from "../../actor/cluster_events.ts";
import type { EntityNode } from "../../sharding/protocol/peers.ts";

/** The type of {@linkcode Entities.node}. It is a `ClusterNode`; narrow it with `instanceof` to use other members. */
export interface ReplicaNode extends EntityNode {
  /** The node's id in the cluster. */
  readonly id: string;
  /** The `"host:port"` at which other nodes reach this one. */
  readonly addr: string;
  /** The nodes of the cluster, as this one sees them. */
  readonly members: readonly ClusterMember[];
  /** A stream of the cluster's events from now on. */
  readonly events: ReadableStream<ClusterEvent>;
  /**
   * Lets the addresses of a class's actors be sent to other nodes, as in the messages and replies of in-memory actors.
   * Call it in each process that runs such actors. The compiler checks only the names of the methods.
   *
   * @param type The class of the actors.
   * @param methods The methods that the holder of an address may call.
   * @throws {TypeError} If the class is exposed with other methods.
   *
   * @example
   * ```ts
   * import { MethodActor } from "@cinema/cinema";
   * import { Entities } from "@cinema/cinema/durable";
   *
   * class Viewer extends MethodActor {
   *   show({ line }: { line: string }): void {
   *     console.log(line);
   *   }
   * }
   * await using entities = await Entities.open();
   * entities.node?.expose(Viewer, ["show"]); // a single process has no node, and needs none
   * ```
   */
  expose<A>(type: abstract new (...args: never) => A, methods: readonly MessagesOf<A>["type"][]): void;
}
