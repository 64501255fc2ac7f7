/**
 * Time: the only file of the runtime that knows the real clock, real timers and macrotasks.
 * @module
 */

import { DEADLINE_TICK_MS, TIMER_MAX_MS } from "./limits.ts";

/**
 * A timer that a {@linkcode Clock} has scheduled.
 *
 * @example
 * ```ts
 * import { type ClockTimer, systemClock } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * const fired: string[] = [];
 * const early: ClockTimer = systemClock.schedule(1, () => fired.push("early"));
 * early.cancel();
 * await new Promise((resolve) => systemClock.schedule(2, () => resolve(fired.push("late"))));
 * assertEquals(fired, ["late"]);
 * ```
 */
export interface ClockTimer {
  /** Cancels the timer; does nothing when it has fired or was cancelled. */
  cancel(): void;
}

/**
 * A system's source of time. Every wait in the runtime uses it, so a system with a `ManualClock` (from
 * `@cinema/cinema/testing`) runs in virtual time.
 *
 * @example
 * ```ts
 * import { Actor, ActorSystem, type Clock, systemClock } from "@cinema/cinema";
 * import { assertGreater } from "@std/assert";
 *
 * class Idle extends Actor {}
 * let looks = 0;
 * const counting: Clock = { ...systemClock, now: () => (looks++, systemClock.now()) };
 *
 * await using system = new ActorSystem({ clock: counting });
 * await system.stop(system.spawn(() => new Idle()));
 * assertGreater(looks, 0);
 * ```
 */
export interface Clock {
  /**
   * Ms between checks of send deadlines, which expire up to two ticks late and never early. `0` for a virtual clock,
   * whose time stands still between timers: deadlines are then exact.
   */
  readonly tickMs: number;
  /** Ms since an arbitrary fixed moment. Monotonic, so that changing the wall clock never expires anything. */
  now(): number;
  /** Calls back once, after at least `delayMs` ms, never synchronously. `delayMs` is finite and >= 0. */
  schedule(delayMs: number, callback: () => void): ClockTimer;
  /** Resolves in a later macrotask, so that timers and sockets get their turn. */
  yield(): Promise<void>;
}

// Not in the web's own types: Deno and Node have it, and it costs 2 us where a MessageChannel costs 5.
const { setImmediate } = globalThis as unknown as { setImmediate?: (callback: () => void) => unknown };

/** A timer of any length: one longer than `setTimeout` can take is waited for in parts. */
class SystemTimer implements ClockTimer {
  #id: ReturnType<typeof setTimeout> | undefined;
  #leftMs: number;
  readonly #callback: () => void;

  constructor(delayMs: number, callback: () => void) {
    this.#leftMs = delayMs;
    this.#callback = callback;
    this.#wait();
  }

  #wait(): void {
    const part = Math.min(this.#leftMs, TIMER_MAX_MS);
    this.#leftMs -= part;
    // The platform truncates fractions and would fire early. A fraction below a nanosecond is a rounding error.
    this.#id = setTimeout(() => this.#leftMs > 0 ? this.#wait() : this.#callback(), Math.ceil(part - 1e-6));
  }

  cancel(): void {
    clearTimeout(this.#id);
  }
}

// Test libraries replace `Date` and the timers, and some of them (`FakeTime` of `@std/testing` is one) leave
// `performance.now()` alone. Timers would then be set by one clock and fired by another, so `now()` follows `Date`
// while it is faked.
const { Date: PlatformDate, setTimeout: platformSetTimeout } = globalThis;
const platformNow = performance.now;
let FakeDate: DateConstructor | undefined;
/** The last result of `now()`, and the underlying clock's reading at that moment. Time advances from there. */
let told = 0;
let shown = 0;
/** The fake time at which actors last yielded to the event loop. */
let yieldedAt = 0;

function now(): number {
  return Date === PlatformDate && told === 0 ? performance.now() : nowInTest();
}

function nowInTest(): number {
  const isFake = Date !== PlatformDate && setTimeout !== platformSetTimeout && performance.now === platformNow;
  const source = isFake ? Date : undefined;
  const time = isFake ? Date.now() : performance.now();
  if (told === 0) told = performance.now();
  // When the underlying clock is swapped or set back, this call does not advance the time.
  else if (source === FakeDate && time > shown) told += time - shown;
  FakeDate = source;
  shown = time;
  return told;
}

/** Wall-clock time, for display. It can go backwards, so it is not used to measure durations. */
export function unixMs(): number {
  return Date.now();
}

/**
 * The real clock, which a system has unless told otherwise: `performance.now()`, `setTimeout` (of any length, and never
 * early) and a macrotask to yield. It looks at deadlines every 5 ms.
 *
 * If a test has replaced `Date` and `setTimeout`, this clock follows the fakes. A `ManualClock` (from
 * `@cinema/cinema/testing`) does more: at each step it also waits for the actors to finish their work.
 *
 * @example
 * ```ts
 * import { systemClock } from "@cinema/cinema";
 * import { assertGreaterOrEqual } from "@std/assert";
 *
 * const start = systemClock.now();
 * await new Promise<void>((resolve) => void systemClock.schedule(10, resolve));
 * assertGreaterOrEqual(systemClock.now() - start, 10); // ms
 * ```
 */
export const systemClock: Clock = {
  tickMs: DEADLINE_TICK_MS,
  now,
  schedule: (delayMs: number, callback: () => void): ClockTimer => new SystemTimer(delayMs, callback),
  yield: (): Promise<void> =>
    new Promise((resolve) => {
      if (FakeDate !== undefined && now() > yieldedAt) {
        // The test has advanced its time, so the event loop has run, and the test may check results immediately.
        yieldedAt = now();
        return resolve();
      }
      if (setImmediate !== undefined) return void setImmediate(resolve);
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = () => (port1.close(), port2.close(), resolve());
      port2.postMessage(undefined);
    }),
};

/** The real clock for short waits that must not keep the process alive. */
export const backgroundClock: Clock = {
  ...systemClock,
  schedule(delayMs: number, callback: () => void): ClockTimer {
    const id = setTimeout(callback, delayMs);
    // In a browser it is a number, and there is no process to keep alive.
    (id as { unref?: () => void }).unref?.();
    return { cancel: () => clearTimeout(id) };
  },
};
