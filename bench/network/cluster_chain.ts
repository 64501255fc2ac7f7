/**
 * Nodes on real sockets for the benchmarks, all in this process.
 *
 * @module
 */

import { type ClusterEvent, ClusterNode, type ClusterNodeOptions } from "@cinema/cinema/cluster";

/** Starts nodes, each of which joins the one before. Resolves when all see all. */
export async function startChain(length: number, options: ClusterNodeOptions): Promise<ClusterNode[]> {
  const nodes: ClusterNode[] = [];
  const sights: Promise<void>[] = [];
  for (let i = 1; i <= length; i++) {
    const node = new ClusterNode(`node-${i}`, "127.0.0.1:0", options);
    const before = nodes.at(-1);
    nodes.push(node);
    sights.push(seesUp(node.events, length - 1));
    await node.join(before === undefined ? [] : [before.addr]);
  }
  await Promise.all(sights);
  return nodes;
}

/** Resolves when so many others have been seen. */
async function seesUp(events: ReadableStream<ClusterEvent>, others: number): Promise<void> {
  const seen = new Set<string>();
  for await (const event of events) {
    if (event.kind === "up") seen.add(event.member.id);
    if (seen.size === others) return;
  }
  throw new Error(`Cannot trust the run: a node has seen ${seen.size} of ${others} others`);
}
