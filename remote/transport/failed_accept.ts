/**
 * Reports that a listener could not accept a connection.
 * @module
 */

import { textOf, warnOnce } from "../../src/spi.ts";
import type { Address } from "./transport.ts";

/** Logs a failed accept once for each address, because the listener retries many times a second. */
export function warnOfFailedAccept({ hostname, port }: Address, error: unknown): void {
  const address = `${hostname}:${port}`;
  const text =
    `Cannot accept a connection on ${address}: ${textOf(error)}. The server keeps trying. If it has run out ` +
    "of file descriptors, raise the limit with ulimit -n";
  warnOnce("accept-failed", address, text);
}
