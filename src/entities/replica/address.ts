/**
 * Chooses the address at which a replica listens.
 * @module
 */

import { connect, isIPv6 } from "node:net";
import type { Address } from "../../../remote/mod.ts";
import { parseAddress, shown } from "../../../remote/spi.ts";
import { StoreError } from "../../keyed/errors.ts";
import { textOf } from "../../actor/spi.ts";
import { isEveryHost } from "../../../cluster/node/address.ts";
import { formatAddress } from "../../../cluster/node/format_address.ts";
import { ROUTE_MS } from "./limits.ts";

/** The ranges of RFC 1918, the shared range of RFC 6598, which some clusters give to pods, and that of RFC 4193. */
const PRIVATE =
  /^(10\.|192\.168\.|172\.(1[6-9]|2\d|3[01])\.|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.|f[cd][\da-f]{2}:)/i;

/** Where a client connects to: a Unix socket, or the first of some hosts that answers. */
export interface DatabaseHosts {
  readonly path?: string | false | undefined;
  readonly host: readonly string[];
  readonly port: readonly number[];
}

/**
 * Turns the option `listen` into `"host:port"`, with the port 0 if it names none.
 *
 * @throws {TypeError} If other replicas could not connect to it.
 */
export function addressFrom(listen: string): string {
  if (typeof listen !== "string" || listen.trim() === "") {
    const remedy = 'set listen to "host" or "host:port", or leave it out. With false, the replica opens no port';
    throw new TypeError(`Cannot listen on ${shown(listen)}: ${remedy}`);
  }
  const text = isIPv6(listen.trim()) ? `[${listen.trim()}]` : listen.trim();
  const address = parseAddress(/^(\[.*\]|[^:]*)$/.test(text) ? `${text}:0` : text);
  if (!isEveryHost(address.hostname)) return formatAddress(address);
  throw new TypeError(
    `Cannot listen on ${shown(listen)}, which stands for all addresses: set listen to the one address at which the ` +
      "other replicas reach this one",
  );
}

/** A free port of the local address that leads to the database if that is private, or else of 127.0.0.1. */
export async function defaultAddress(database: DatabaseHosts): Promise<string> {
  const local = database.path ? "" : await localAddressToAny(database);
  return formatAddress({ hostname: isPrivate(local) ? local : "127.0.0.1", port: 0 });
}

/** Whether an IP address belongs to a network that the Internet does not route. */
export function isPrivate(ip: string): boolean {
  return PRIVATE.test(ip);
}

async function localAddressToAny({ host, port }: DatabaseHosts): Promise<string> {
  let cause: unknown;
  for (const [at, hostname] of host.entries()) {
    try {
      return await localAddressTo({ hostname, port: port[at] ?? port[0]! });
    } catch (error) {
      cause = error;
    }
  }
  const text = `Cannot find out which address of this host leads to the database: ${textOf(cause)}`;
  throw new StoreError("unreachable", `${text}. Try again, or set the option listen`, { cause });
}

/** Connects and hangs up. The server's own view of the address would be that of a pooler or a NAT in between. */
function localAddressTo({ hostname, port }: Address): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: hostname, port, timeout: ROUTE_MS });
    socket.on("error", reject);
    socket.on("timeout", () => socket.destroy(new Error(`${formatAddress({ hostname, port })} does not answer`)));
    socket.on("connect", () => {
      resolve(socket.localAddress ?? "");
      socket.destroy();
    });
  });
}
