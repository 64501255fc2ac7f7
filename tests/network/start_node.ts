/**
 * The start that the worker and the caller share.
 * @module
 */

import { ClusterNode, type ClusterNodeOptions } from "@cinema/cinema/cluster";
import type { Conditions } from "./conditions.ts";

/** The argument of the worker and of the caller. */
export interface NodeSetup {
  readonly conditions: Conditions;
  /** The address of the node's proxy. */
  readonly advertise: string;
  /** The address of the worker's proxy. */
  readonly seed: string;
  readonly security: Pick<ClusterNodeOptions, "key" | "tls">;
}

/** Starts a node on a free port, and prints that port for its proxy. */
export async function startNode(id: string, { advertise, security }: NodeSetup): Promise<ClusterNode> {
  // A node that advertises another address does not tell which port it was assigned.
  const probe = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = probe.addr;
  const node = new ClusterNode(id, `127.0.0.1:${port}`, { advertise, ...security });
  probe.close();
  await node.startServer();
  console.log(port);
  return node;
}
