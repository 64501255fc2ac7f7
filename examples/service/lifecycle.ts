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
  const status = Array.fromAsync(entities.keys(Wallets, { limit: 1 })).then(() => 204, () => 503);
  return new Response(null, { status: await within(entities, HEALTH_MS, status) ?? 503 });
}

/** Waits for some work, or resolves with `undefined` after `ms`. */
export function within<T>({ system }: Entities, ms: number, work: PromiseLike<T>): Promise<T | void> {
  const late = Promise.withResolvers<void>();
  const timer = system.clock.schedule(ms, late.resolve);
  return Promise.race([work, late.promise]).finally(() => timer.cancel());
}

/**
 * Resolves with the first SIGTERM or SIGINT. Later ones are ignored, because `deno task` and some platforms repeat a
 * signal. Also resolves, and sets the exit code, when nothing can be stored any more.
 */
export function untilStopped(storeLost: Promise<void>): Promise<string | undefined> {
  const stopSignal = new Promise<string>((resolve) => process.on("SIGTERM", resolve).on("SIGINT", resolve));
  return Promise.race([stopSignal, storeLost.then(() => void (process.exitCode = 1))]);
}
