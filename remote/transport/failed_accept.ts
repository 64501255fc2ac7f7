/**
 * Reports that a listener could not accept a connection.
 * @module
 */

import { type Reports, textOf } from "../../src/actor/spi.ts";
import type { Address } from "./transport.ts";

/** Logs a failed accept, or counts it as a repeat, because the listener retries many times a second. */
export function warnOfFailedAccept(reports: Reports, { hostname, port }: Address, error: unknown): void {
  const address = `${hostname}:${port}`;
  const message =
    `Cannot accept a connection on ${address}: ${textOf(error)}. The server keeps trying. If it has run out ` +
    "of file descriptors, raise the limit with ulimit -n";
  reports.warn({ code: "accept-failed", subject: address, message });
}
