/**
 * Checks whether other nodes can connect to an address.
 * @module
 */

import { parseAddress } from "../../remote/spi.ts";
import { formatAddress } from "./format_address.ts";

/** Whether a host is an IP address rather than a name. */
export function isIpAddress(hostname: string): boolean {
  return hostname.includes(":") || /^\d{1,3}(?:\.\d{1,3}){3}$/.test(hostname);
}

/** Whether a host is a wildcard address: "0.0.0.0", "::", or another spelling such as "::0" or "0". */
export function isEveryHost(hostname: string): boolean {
  return /^\[?[0.:]+\]?$/.test(hostname);
}

/** Normalizes an address. Throws if other nodes could not connect to it (port 0 or a wildcard host). */
export function checkReachable(text: string): string {
  const address = parseAddress(text);
  const clean = formatAddress(address);
  if (address.port === 0) throw new TypeError(`Cannot reach a node at "${clean}": the port must not be 0`);
  if (!isEveryHost(address.hostname)) return clean;
  throw new TypeError(
    `Cannot reach a node at "${clean}": that is a wildcard address; use the host's own name or IP address`,
  );
}
