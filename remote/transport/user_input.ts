/**
 * Normalizes hosts, ports, certificates and secrets from user input. Strips characters added by editors or by copy and
 * paste, and rejects invalid addresses with an error that quotes the input.
 * @module
 */

import { keepStart } from "../../src/actor/spi.ts";
import type { Address } from "./transport.ts";

const PORT_MAX = 65_535;

/** The maximum length of an invalid value that is quoted in an error. */
const SHOWN_CHARS_MAX = 80;

/**
 * Trims the host, and converts the port to a number.
 *
 * @throws {TypeError} When the host is invalid, or includes a scheme or a port.
 * @throws {RangeError} When the port is invalid.
 */
export function cleanAddress(address: Address, portMin: 0 | 1): Address {
  return { hostname: cleanHost(address.hostname), port: cleanPort(address.port, portMin) };
}

/** Strips a byte-order mark and surrounding whitespace, and converts CRLF to LF. */
export function cleanText(text: string): string {
  return text.replaceAll("\r\n", "\n").trim();
}

/** Normalizes PEM text, including the literal `\n` sequences that are common in environment variables. */
export function cleanPem(text: string): string {
  const clean = cleanText(text);
  const lines = clean.includes("\n") ? clean : clean.replaceAll("\\r", "").replaceAll("\\n", "\n").trim();
  // PEM text from YAML may be indented.
  return `${lines.replace(/^[ \t]+|[ \t]+$/gm, "")}\n`;
}

/** Formats an invalid value for an error message. Strings are truncated, quoted and escaped. */
export function shown(value: unknown): string {
  return typeof value === "string" ? JSON.stringify(keepStart(value, SHOWN_CHARS_MAX)) : String(value);
}

function cleanHost(hostname: unknown): string {
  const host = typeof hostname === "string" ? hostname.trim() : "";
  const scheme = /^[a-z][a-z\d+.-]*:\/\//i.exec(host)?.[0];
  const port = /^(?:[^:]*|\[.*\])(:\d*)$/.exec(host)?.[1];
  if (host === "") throw wrongHost(hostname, "it must be a name or an IP address");
  if (scheme !== undefined) throw wrongHost(hostname, `omit "${scheme}"`);
  if (port !== undefined) throw wrongHost(hostname, `omit "${port}", and pass it as \`port\``);
  // deno-lint-ignore no-control-regex -- a line end or an escape code is what is looked for
  if (/[\s/@?#\\"'<>\x00-\x1f\x7f]/.test(host)) {
    throw wrongHost(hostname, "it contains characters that are not allowed in a host name");
  }
  return host;
}

function wrongHost(hostname: unknown, why: string): TypeError {
  return new TypeError(`invalid host ${shown(hostname)}: ${why}`);
}

function cleanPort(port: unknown, portMin: number): number {
  const number = typeof port === "string" && /^\s*\d+\s*$/.test(port) ? Number(port) : port;
  if (typeof number === "number" && Number.isInteger(number) && number >= portMin && number <= PORT_MAX) return number;
  throw new RangeError(`invalid port ${shown(port)}: it must be a whole number from ${portMin} to ${PORT_MAX}`);
}
