/**
 * Makes a misuse of the buffer pool fail the tests of the isolate that imports this module. A borrowed buffer is never
 * zeroed, a released one is overwritten immediately, and a write after the release throws when the buffer is reused.
 * Each worker thread has a pool of its own, so a thread module imports this module too.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { freeBuffers } from "../../remote/wire/buffer_pool.ts";

/** What fills a buffer that has no owner. A series of this byte is invalid as UTF-8 and as protobuf. */
export const DIRTY_BYTE = 0xDD;

const released: WeakSet<ArrayBufferLike> = new WeakSet();
const add = freeBuffers.add.bind(freeBuffers);
const take = freeBuffers.take.bind(freeBuffers);

freeBuffers.add = (buffer) => {
  new Uint8Array(buffer).fill(DIRTY_BYTE);
  released.add(buffer);
  add(buffer);
};

freeBuffers.take = (size) => {
  const bytes = new Uint8Array(take(size));
  if (released.has(bytes.buffer) && !isUntouched(bytes)) throw new Error("A buffer was written to after its release");
  return bytes.fill(DIRTY_BYTE).buffer;
};

/** Whether all bytes are still dirty. A native comparison of each byte with the next is much faster than a loop. */
function isUntouched(bytes: Uint8Array): boolean {
  return bytes[0] === DIRTY_BYTE && Buffer.compare(bytes.subarray(1), bytes.subarray(0, -1)) === 0;
}
