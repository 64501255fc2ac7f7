/**
 * Lets a mailbox with default options count a message from another process by its encoded size.
 * @module
 */

/** A message takes one place for this many bytes, so the default capacity holds 16 MiB. */
const BYTES_PER_PLACE = 65_536;

/** The places of the messages that take several. Undefined until the first one, so that other tells need no lookup. */
let places: WeakMap<object, number> | undefined;

/** Records that a message was decoded from `bytes` bytes. */
export function noteEncodedSize(message: object, bytes: number): void {
  if (bytes > BYTES_PER_PLACE) (places ??= new WeakMap()).set(message, Math.ceil(bytes / BYTES_PER_PLACE));
}

/** Gives a message the size of the request in which it has arrived. */
export function inheritEncodedSize(message: object, request: object): void {
  noteEncodedSize(message, placesOf(request) * BYTES_PER_PLACE);
}

/** How many places a message takes in a mailbox with default options. */
export function placesOf(message: object): number {
  return places?.get(message) ?? 1;
}
