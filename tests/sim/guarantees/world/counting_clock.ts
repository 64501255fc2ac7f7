import type { Clock } from "@cinema/cinema";

/** A clock that knows its pending timers. */
export interface CountingClock extends Clock {
  readonly pending: ReadonlySet<{ readonly delayMs: number }>;
}

/** Wraps a clock, so that it knows its pending timers. */
export function countingClock(clock: Clock): CountingClock {
  const pending = new Set<{ readonly delayMs: number }>();
  return {
    pending,
    tickMs: clock.tickMs,
    now: () => clock.now(),
    yield: () => clock.yield(),
    schedule: (delayMs, callback) => {
      const entry = { delayMs };
      pending.add(entry);
      const timer = clock.schedule(delayMs, () => {
        pending.delete(entry);
        callback();
      });
      return {
        cancel: () => {
          pending.delete(entry);
          timer.cancel();
        },
      };
    },
  };
}
