/**
 * A deadline for reads, since a store that does not respond keeps them waiting.
 * @module
 */

import { AskTimeoutError } from "../../../mod.ts";
import { type Clock, textOf } from "../../actor/spi.ts";
import { RouteError } from "./query.ts";

/** The result of a read, or an error after `timeoutMs`. The read itself continues. */
export async function within<T>(clock: Clock, timeoutMs: number, read: Promise<T>): Promise<T> {
  const late = Promise.withResolvers<never>();
  const timer = clock.schedule(timeoutMs, () => {
    late.reject(new RouteError(504, silenceText(timeoutMs)));
  });
  try {
    return await Promise.race([read, late.promise]);
  } finally {
    timer.cancel();
  }
}

/** The text of an error. An operator does not know the actors that implement queues and schedules, so none is named. */
export function problemText(error: unknown): string {
  const isInternal = error instanceof AskTimeoutError && error.target.startsWith("/cinema.");
  return isInternal ? silenceText(error.timeoutMs) : textOf(error);
}

function silenceText(timeoutMs: number): string {
  return `The store or a node has not answered within ${timeoutMs / 1_000} s`;
}
