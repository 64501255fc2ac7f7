/**
 * The names of replicas. A name says whether its replica has a port, because each heartbeat returns the names anyway:
 * so a cluster learns without a further statement that it needs no tunnel.
 * @module
 */

import { randomUuid } from "../../src/actor/spi.ts";

/** Such a name is also the host in the replica's address. It never resolves (RFC 6761). */
const PORTLESS = /^replica-[\da-f]+\.invalid$/;

/** A name that no replica has had. */
export function newReplicaName({ hasPort }: { readonly hasPort: boolean }): string {
  return `replica-${randomUuid().slice(-12)}${hasPort ? "" : ".invalid"}`;
}

/** Whether a node has its name from {@linkcode newReplicaName}. */
export function isReplicaName(name: string): boolean {
  return /^replica-[\da-f]{12}(\.invalid)?$/.test(name);
}

/** Whether a name or a host is that of a replica with `listen: false`. */
export function isPortless(name: string): boolean {
  return PORTLESS.test(name);
}

/** Whether two replicas, given by name or by host, talk through the database. */
export function needTunnel(one: string, other: string): boolean {
  return isPortless(one) || isPortless(other);
}

/**
 * How long a busy replica may keep renewing its lease without becoming a member. No firewall hides one without a port,
 * so that is taken to be busy too.
 */
export const BUSY_GIVE_UP_MS = 60_000;
