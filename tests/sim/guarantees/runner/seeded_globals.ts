/**
 * Makes the global sources of randomness follow a seed. The ids of calls and of connections come from them, and decide
 * about shards and order, so a seed would otherwise not repeat its history. Importing this module changes the isolate
 * for good, because the library wraps these functions in its turn once a workflow runs.
 *
 * @module
 */

import { Dice } from "./dice.ts";

let dice = new Dice(0);

/** Starts the sequence of `Math.random()`, `crypto.randomUUID()` and `crypto.getRandomValues()` again. */
export function seedGlobals(seed: number): void {
  dice = new Dice(seed);
}

function hex(length: number): string {
  return dice.times(length, () => dice.below(16).toString(16)).join("");
}

Math.random = () => dice.next();
crypto.randomUUID = () => `${hex(8)}-${hex(4)}-4${hex(3)}-8${hex(3)}-${hex(12)}`;
crypto.getRandomValues = (array) => {
  const bytes = new Uint8Array(array!.buffer, array!.byteOffset, array!.byteLength);
  for (const index of bytes.keys()) bytes[index] = dice.below(256);
  return array;
};
