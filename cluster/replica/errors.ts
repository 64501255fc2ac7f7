/**
 * Why a replica cannot start, and what to change.
 * @module
 */

import { isLoopback, parseAddress } from "../../remote/spi.ts";
import type { Leaseholder } from "../../src/durable/store/postgres/replica_table.ts";
import { StoreError } from "../../src/durable/spi.ts";
import { textOf } from "../../src/spi.ts";

const ONE_PROCESS = "Where instances cannot connect to each other, as on Cloud Run, stop the running one and use one " +
  "process with Entities.open(system, { store }): a new instance then replaces the old one";

/** The error for a store that is in use by a process that is not a replica. */
export function notReplicaError(store: string, { name }: Leaseholder): StoreError {
  return new StoreError(
    "locked",
    `Cannot open ${store} from a URL: the process "${name}" uses it with Entities.open(system, { store }), and ` +
      "replicas cannot join such a process. Stop all of those first, or open this one in the same way",
  );
}

/** The error for a running replica at `other` that the one at `own` cannot join; `cause` is why the attempt failed. */
export function unreachableError(
  store: string,
  { own, other }: { readonly own: string; readonly other: string },
  cause: unknown,
): StoreError {
  const isLocal = [own, other].some((addr) => isLoopback(parseAddress(addr).hostname));
  const remedy = isLocal
    ? "A loopback address works only within one host, and is the default unless a private address leads to the " +
      "database. On every replica, set the option listen to an address at which the others reach it"
    : "Let the replicas connect to each other in both directions. If the firewall needs a fixed port, or they share " +
      'another network, set the option listen to "host:port" on each';
  const why = cause === undefined ? "" : ` (${textOf(cause)})`;
  return new StoreError(
    "locked",
    `Cannot open ${store}: a replica at ${other} uses it, and this one at ${own} cannot join it${why}. ` +
      `${remedy}. ${ONE_PROCESS}`,
    { cause },
  );
}
