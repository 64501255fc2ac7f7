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

/** Under `deno task`, one Ctrl-C can arrive twice. A SIGINT this soon after the first counts as its copy. */
const SIGINT_COPY_MS = 250;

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
 * Resolves with the first SIGTERM or SIGINT. Some platforms repeat SIGTERM, so only a second Ctrl-C ends the process
 * immediately. Also resolves, and sets the exit code, when nothing can be stored any more.
 */
export function untilStopped(storeLost: Promise<void>): Promise<string | undefined> {
  const { promise: stopSignal, resolve } = Promise.withResolvers<string>();
  process.on("SIGTERM", resolve).on("SIGINT", resolve);
  // Without a listener, the signal ends the process, even if that is stuck in a loop.
  process.once("SIGINT", () => setTimeout(() => process.off("SIGINT", resolve), SIGINT_COPY_MS));
  return Promise.race([stopSignal, storeLost.then(() => void (process.exitCode = 1))]);
}
