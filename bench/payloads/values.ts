/**
 * The values that each contender sends and gets back.
 *
 * @module
 */

/** The shapes of the values. A contender with a schema has a message for each. */
export const KINDS = ["tiny", "order", "rows", "dated", "text", "bytes", "floats", "numbers"] as const;
export type Kind = typeof KINDS[number];

/** One row of the tables. */
export interface Payload {
  readonly kind: Kind;
  /** The calls in one batch. Counts, unlike times, warm the compiler up equally for all contenders. */
  readonly calls: number;
  make(): unknown;
}

const SENTENCE = "The quick brown fox jumps over the lazy dog, and then it rests for a while.\n";

const times = <T>(length: number, make: (n: number) => T): T[] => Array.from({ length }, (_, n) => make(n));
const bytes = (length: number) => Uint8Array.from({ length }, (_, n) => Math.imul(n, 0x9E3779B1) >>> 24);
const floats = () => Float32Array.from({ length: 1_536 }, (_, n) => Math.sin(n + 1) / 10);
const user = (n: number) => ({
  id: n + 1,
  name: `Customer ${n}`,
  email: `customer${n}@example.com`,
  balance: (n * 7_919 % 100_000) / 100,
  active: n % 3 > 0,
});
const datedUser = (n: number) => ({ at: new Date(1.7e12 + n * 61_234_567), ...user(n) });
const order = () => ({
  id: "3f2c8a9e-51b7-4c0d-9a64-7e1d2b8c5f30",
  customer: user(7),
  address: { street: "12 Station Road", city: "Springfield", country: "GB" },
  items: times(
    10,
    (n) => ({ sku: `SKU-${10_000 + n}`, title: `A thing of the kind ${n}`, count: n + 1, cents: 1_999 }),
  ),
});

export const PAYLOADS: Readonly<Record<string, Payload>> = {
  "a number": { kind: "tiny", calls: 500, make: () => 1 },
  "an order, 1 KB": { kind: "order", calls: 300, make: order },
  "1,000 rows": { kind: "rows", calls: 15, make: () => times(1_000, user) },
  "1,000 rows with dates": { kind: "dated", calls: 10, make: () => times(1_000, datedUser) },
  "a string, 1 MB": { kind: "text", calls: 10, make: () => "".padEnd(1e6, SENTENCE) },
  "bytes, 64 KiB": { kind: "bytes", calls: 100, make: () => bytes(65_536) },
  "bytes, 1 MB": { kind: "bytes", calls: 15, make: () => bytes(1e6) },
  "Float32Array(1536)": { kind: "floats", calls: 200, make: floats },
  "the same as number[]": { kind: "numbers", calls: 50, make: () => Array.from(floats()) },
};

/** Whether a program without a codec would send this kind as raw bytes. It sends the others as JSON. */
export function isBinary(kind: Kind): boolean {
  return kind === "bytes" || kind === "floats";
}

/** A view of the bytes of a typed array. */
export function bytesOf(value: unknown): Uint8Array<ArrayBuffer> {
  const { buffer, byteOffset, byteLength } = value as ArrayBufferView<ArrayBuffer>;
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** The value of a binary kind. Floats are copied, because the bytes may not be aligned. */
export function fromBytes(kind: Kind, body: Uint8Array): unknown {
  return kind === "bytes" ? body : new Float32Array(body.slice().buffer);
}

/** Restores the dates of a parsed value, as a program without a codec must. */
export function revived(kind: Kind, value: unknown): unknown {
  if (kind !== "dated") return value;
  for (const row of value as { at: string | Date }[]) row.at = new Date(row.at);
  return value;
}
