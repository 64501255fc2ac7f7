/**
 * A deadline for reads, since a store that does not respond keeps them waiting.
 * @module
 */

import type { Clock } from "../../actor/spi.ts";
import { RouteError } from "./query.ts";

/** The result of a read, or an error after `timeoutMs`. The read itself continues. */
export async function within<T>(clock: Clock, timeoutMs: number, read: Promise<T>): Promise<T> {
  const late = Promise.withResolvers<never>();
  const timer = clock.schedule(timeoutMs, () => {
    late.reject(new RouteError(504, `The store or a node has not answered within ${timeoutMs} ms`));
  });
  try {
    return await Promise.race([read, late.promise]);
  } finally {
    timer.cancel();
  }
}
