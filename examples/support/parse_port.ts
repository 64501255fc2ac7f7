/** Converts an argument to a port. Throws a `RangeError` if it is none. */
export function parsePort(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new RangeError(`Not a port: ${text}. It must be 0 to 65535`);
}
