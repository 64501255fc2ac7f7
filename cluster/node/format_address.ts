/**
 * Formats addresses. Separate from `address.ts`, for modules that need no parsing.
 * @module
 */

/** Writes an address: `"host:port"`, with an IPv6 address in brackets. */
export function formatAddress({ hostname, port }: { readonly hostname: string; readonly port: number }): string {
  return hostname.includes(":") ? `[${hostname}]:${port}` : `${hostname}:${port}`;
}
