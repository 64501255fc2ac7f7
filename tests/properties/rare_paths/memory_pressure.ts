/**
 * Replaces the library's list of large actors through the import map, so that each case can have its own.
 * @module
 */

import * as real from "../../../src/durable/memory/memory_pressure.ts";

export * from "../../../src/durable/memory/memory_pressure.ts";

export let largeActors: typeof real.largeActors = real.largeActors;

/** Uses an empty list until the result is disposed of. The actors of killed processes would affect later cases. */
export function isolateLargeActors(): Disposable {
  largeActors = Reflect.construct(real.largeActors.constructor, []);
  return { [Symbol.dispose]: () => void (largeActors = real.largeActors) };
}
