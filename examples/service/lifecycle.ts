/**
 * Whether the process can serve, and when it should stop.
 *
 * @module
 */

import process from "node:process";
import type { Entities } from "@cinema/cinema/durable";
import { Wallets } from "./wallets.ts";

/** How long the store has to answer a health check. Give your probe a longer timeout. */
const HEALTH_MS = 2_000;

/**
 * Answers 204 if this process can use the store now, or else 503. Listing a key reads the store, and on PostgreSQL it
 * also needs this replica's lease. It involves no other replica, so the failure of one does not fail the checks of all.
 */
export async function health(entities: Entities): Promise<Response> {
  const { promise, resolve } = Promise.withResolvers<number>();
  const timer = entities.system.clock.schedule(HEALTH_MS, () => resolve(503));
  Array.fromAsync(entities.keys(Wallets, { limit: 1 })).then(() => resolve(204), () => resolve(503));
  const status = await promise;
  timer.cancel();
  return new Response(null, { status });
}

/**
 * Resolves with the first SIGTERM or SIGINT; a second one ends the process at once. Also resolves, and sets the exit
 * code, when nothing can be stored any more.
 */
export async function untilStopped(storeLost: Promise<void>): Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<string>();
  using listeners = new DisposableStack();
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    const listener = () => resolve(signal);
    process.on(signal, listener);
    listeners.defer(() => process.off(signal, listener));
  }
  return await Promise.race([promise, storeLost.then(() => void (process.exitCode = 1))]);
}
