// A database with one connection, in virtual time.

import type { Clock } from "../../../mod.ts";

/** Returns a query function. Each query waits for the earlier ones, and then takes `queryMs`. */
export function poolOf(clock: Clock, queryMs: number): () => Promise<void> {
  let freeAt = 0;
  return () => {
    freeAt = Math.max(freeAt, clock.now()) + queryMs;
    return new Promise((resolve) => clock.schedule(freeAt - clock.now(), resolve));
  };
}
