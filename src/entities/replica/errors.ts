/**
 * Why a replica cannot start or reach another, and what to change.
 * @module
 */

import { isLoopback, parseAddress } from "../../../remote/spi.ts";
import type { Leaseholder } from "../../store/postgres/replica_table.ts";
import { StoreError } from "../../keyed/errors.ts";
import { textOf } from "../../actor/spi.ts";
import { BUSY_GIVE_UP_MS, needTunnel } from "../../../cluster/node/replica_names.ts";

// See `../opening/leases.ts`.
export { Entities } from "../entities.ts";

const ONE_PROCESS = "Where instances cannot connect to each other, as on Cloud Run, stop the running one and use one " +
  "process with Entities.open(system, { store }): a new instance then replaces the old one";

const NO_PORT = "To run several instances there, pass { listen: false } to Entities.open: this replica then talks to " +
  "the others through the database";

/** The addresses of this replica, and of one that it cannot reach. */
interface Pair {
  readonly own: string;
  readonly other: string;
}

/** The error for a store that is in use by a process that is not a replica. */
export function notReplicaError(store: string, { name }: Leaseholder): StoreError {
  return new StoreError(
    "locked",
    `Cannot open ${store} from a URL: the process "${name}" uses it with Entities.open(system, { store }), and ` +
      "replicas cannot join such a process. Stop all of those first, or open this one in the same way",
  );
}

/** Why a replica could not be joined. */
interface JoinFailure {
  readonly cause: unknown;
  /** The name of the replica, if it has been too busy. */
  readonly busy: string | undefined;
}

/** The error for a running replica that this one cannot join. */
export function unreachableError(store: string, pair: Pair, { cause, busy }: JoinFailure): StoreError {
  const why = cause === undefined ? "" : ` (${textOf(cause)})`;
  return new StoreError(
    "locked",
    `Cannot open ${store}: a replica at ${pair.other} uses it, and this one at ${pair.own} cannot join it${why}. ` +
      remedyFor(pair) + (busy === undefined ? "" : `. ${busyAdvice(busy)}`),
    { cause },
  );
}

/** The warning of a running replica that this one, which is open, does not reach. */
export function cutOffWarning(store: string, pair: Pair): string {
  return `A replica at ${pair.other} uses ${store}, and this one at ${pair.own} cannot reach it, so calls to its ` +
    `actors fail. ${remedyFor(pair)}`;
}

function busyAdvice(name: string): string {
  return `But first look at the replica "${name}", which seems to be busy: its port accepts connections and it renews ` +
    `its lease, but it has not answered in time for ${BUSY_GIVE_UP_MS / 1_000} s. Give it more CPU, or move the work ` +
    "that blocks its event loop to a thread";
}

function remedyFor(pair: Pair): string {
  const own = parseAddress(pair.own).hostname;
  const other = parseAddress(pair.other).hostname;
  if (needTunnel(own, other)) {
    return "It does not answer through the database. It may be overloaded, or the log of either replica names the cause";
  }
  const remedy = isLoopback(own) || isLoopback(other)
    ? "A loopback address works only within one host, and is the default unless a private address leads to the " +
      "database. On every replica, set the option listen to an address at which the others reach it"
    : "Let the replicas connect to each other in both directions. If the firewall needs a fixed port, or they share " +
      'another network, set the option listen to "host:port" on each';
  return `${remedy}. ${ONE_PROCESS}. ${NO_PORT}`;
}
