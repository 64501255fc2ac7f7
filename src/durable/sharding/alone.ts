/**
 * The node of a process that uses a shared store without a cluster.
 * @module
 */

import { MailboxClosedError } from "../../message_errors.ts";
import type { EntityNode, Peers } from "./peers.ts";

/** The node's name in the store. It is fixed, so that the next process takes over the shards as if after a restart. */
const ALONE = "(alone)";

/** A node without any others. */
export const aloneNode: EntityNode = {
  "~peers": (): Peers => {
    const kinds = new Set<string>();
    return {
      self: ALONE,
      isAlone: true,
      ask: (node, request) => {
        const text = `Cannot reach the node ${node}: this process is in no cluster`;
        return Promise.reject(new MailboxClosedError(text, { target: node, messageType: request.type }));
      },
      trySend: () => "closed",
      offer: (kind) => void kinds.add(kind),
      withdraw: (kind) => void kinds.delete(kind),
      hosts: (kind) => kinds.has(kind) ? [ALONE] : [],
      isMember: (node) => node === ALONE,
      hasEnded: () => false,
      close: () => kinds.clear(),
    };
  },
};
