/**
 * Time: the only file of the runtime that knows the real clock, real timers and macrotasks.
 * @module
 */

import { isIntercepted, unwrapped } from "./platform/exchange.ts";
import { fakeClockOf, unfaked } from "./platform/fake_timers.ts";
import { withIoBreaks } from "./platform/io_breaks.ts";
import { type SetImmediate, withSocketPolls } from "./platform/socket_polls.ts";
import { IS_WORKERD } from "./platform/workerd.ts";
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
 * The source of time and timers for an actor system. Every wait in the runtime uses it, so a system with a
 * `ManualClock` (from `@cinema/cinema/testing`) runs in virtual time.
 *
 * @example
 * ```ts
 * import { ActorSystem, type Clock, MethodActor, systemClock } from "@cinema/cinema";
 * import { assertGreater } from "@std/assert";
 *
 * class Idle extends MethodActor {}
 * let reads = 0;
 * const counting: Clock = { ...systemClock, now: () => (reads++, systemClock.now()) };
 *
 * await using system = new ActorSystem({ clock: counting });
 * await system.stop(system.spawn(() => new Idle()));
 * assertGreater(reads, 0);
 * ```
 */
export interface Clock {
  /**
   * Milliseconds between checks of send deadlines, which expire up to two ticks late and never early. `0` for a virtual
   * clock, whose time stands still between timers: deadlines are then exact.
   */
  readonly tickMs: number;
  /**
   * Milliseconds since an arbitrary fixed moment. Monotonic, so that changing the wall clock never expires anything.
   */
  now(): number;
  /**
   * Calls back once, after `delayMs` milliseconds, never synchronously. `delayMs` is finite and >= 0. On Node.js, the
   * real clock can call up to 1 ms early, as `setTimeout` does.
   */
  schedule(delayMs: number, callback: () => void): ClockTimer;
  /** Resolves in a later macrotask, so that timers and sockets get their turn. */
  yield(): Promise<void>;
}

/** `setImmediate` is no web standard, but Deno and Node.js have it. It costs 2 us where a MessageChannel costs 5. */
export const realSetImmediate: SetImmediate | undefined = unfaked("setImmediate");
const realSetTimeout = unfaked<typeof setTimeout>("setTimeout");
const realClearTimeout = unfaked<typeof clearTimeout>("clearTimeout");

/** `queueMicrotask`, which Jest and Sinon replace by a function that waits until the test moves its time. */
export const queueRealMicrotask: (callback: () => void) => void = unfaked("queueMicrotask");

/** A timer in real time, which fires although a test has installed fake timers. */
export function scheduleUnfaked(delayMs: number, callback: () => void): ClockTimer {
  const id = realSetTimeout(callback, delayMs);
  return { cancel: () => realClearTimeout(id) };
}

/** A timer of any length: one longer than `setTimeout` can take is waited for in parts. */
class SystemTimer implements ClockTimer {
  #id: ReturnType<typeof setTimeout> | undefined;
  /** The function that belongs to `#id`. A test may replace the timers while this one is set. */
  #clear = clearTimeout;
  /** The `FakeTime` that `#id` belongs to, if any. */
  #fakeTime: FakeTime | undefined;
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
    this.#clear = clearTimeout;
    this.#fakeTime = currentFakeTime();
    // The platform truncates fractions and would fire early. A fraction below a nanosecond is a rounding error.
    this.#id = setTimeout(() => this.#leftMs > 0 ? this.#wait() : this.#callback(), Math.ceil(part - 1e-6));
  }

  cancel(): void {
    // The `clearTimeout` of a restored `FakeTime` throws, or clears the timer that has the same id in the next test.
    if (this.#fakeTime?.state !== "restored") this.#clear.call(undefined, this.#id);
  }
}

// Timers must be set and fired by the same clock, so while a test fakes `setTimeout`, `now()` follows the fake time.
const { Date: PlatformDate } = globalThis;
/** Undefined if fake timers were installed before this module was loaded. */
const platformSetTimeout = fakeClockOf(setTimeout) === undefined ? setTimeout : undefined;
const platformPerformance = unfaked<typeof performance>("performance");
const platformNow = platformPerformance.now;
/** Once timers were faked: the last result of `now()`, and the source that it has followed, with its reading. */
let followed: { time: number; source: unknown; reading: number } | undefined;

function now(): number {
  return setTimeout === platformSetTimeout && followed === undefined ? platformPerformance.now() : nowInTest();
}

function nowInTest(): number {
  const fake = fakeClockOf(setTimeout);
  if (fake !== undefined) return follow(fake, fake.performance?.now() ?? fake.now);
  // Other fakes, such as `FakeTime` of `@std/testing`, replace `Date`, and some of them `performance.now()` too.
  if (hasOtherFakes() && performance.now === platformNow) return follow(currentFakeTime() ?? unwrapped(Date), unixMs());
  return followed === undefined && !hasOtherFakes() ? performance.now() : follow(performance.now, performance.now());
}

function hasOtherFakes(): boolean {
  return platformSetTimeout !== undefined && setTimeout !== platformSetTimeout && unwrapped(Date) !== PlatformDate;
}

/**
 * One instance of `FakeTime` of `@std/testing`. All instances install the same functions, so a change of `setTimeout`
 * does not tell one from the next.
 */
interface FakeTime {
  /** The `Date` that the instance has installed: a proxy that answers for `now`. */
  readonly fakeDate: DateConstructor;
  readonly fakeSetTimeout: unknown;
  /** It is `"unwatched"` while the real `Date` is back without a restore, as during `FakeTime.restoreFor()`. */
  state: "watched" | "unwatched" | "restored";
}

let latestFakeTime: FakeTime | undefined;

/** Returns the `FakeTime` whose timers are installed now, if any. */
function currentFakeTime(): FakeTime | undefined {
  if (Date === PlatformDate || !hasOtherFakes()) return undefined;
  const fakeDate = unwrapped(Date);
  if (latestFakeTime?.fakeDate !== fakeDate || latestFakeTime.state === "restored") {
    if (!isIntercepted(fakeDate, "now")) return undefined;
    latestFakeTime = { fakeDate, fakeSetTimeout: setTimeout, state: "unwatched" };
  }
  if (latestFakeTime.state === "unwatched") watch(latestFakeTime);
  return latestFakeTime;
}

/**
 * Makes the global `Date` an accessor while a `FakeTime` is installed. The assignment to that global is the only sign
 * of a restore, because the next test may install its own instance before any code of this library runs.
 */
function watch(fakeTime: FakeTime): void {
  const fakeClearTimeout = clearTimeout;
  let value = Date;
  const endWatch = (state: FakeTime["state"]): void => {
    fakeTime.state = state;
    if (latestFakeTime === fakeTime) Reflect.defineProperty(globalThis, "Date", { value: Date, writable: true });
  };
  const set = (assigned: DateConstructor): void => {
    value = assigned;
    // `tickAsync()` puts the real `Date` back too, but only after `restore()` do the fake functions throw.
    try {
      fakeClearTimeout(undefined);
    } catch {
      return endWatch("restored");
    }
    // A hand-written fake never throws. But unlike `tickAsync()`, it does not install its `Date` again immediately.
    queueRealMicrotask(() => {
      if (fakeTime.state === "watched" && unwrapped(Date) !== fakeTime.fakeDate) endWatch("unwatched");
    });
  };
  fakeTime.state = "watched";
  // Unlike `Object.defineProperty`, this call does not throw if the program has locked the global.
  Reflect.defineProperty(globalThis, "Date", { get: () => value, set });
}

/** Advances the time as far as `source` has advanced. When the source is swapped or set back, the time stays. */
function follow(source: unknown, reading: number): number {
  followed ??= { time: platformNow.call(platformPerformance), source: undefined, reading };
  // Starting from a whole number avoids rounding errors, which would make a timer 1 ms late.
  if (source !== followed.source) followed.time = Math.ceil(followed.time);
  else if (reading > followed.reading) followed.time += reading - followed.reading;
  followed.source = source;
  followed.reading = reading;
  return followed.time;
}

/** Whether the time of `clock` is moved by the fake timers of a test. A virtual clock has a time of its own. */
export function isFaked(clock: Clock): boolean {
  if (setTimeout === platformSetTimeout || clock.tickMs === 0) return false;
  return fakeClockOf(setTimeout) !== undefined || hasOtherFakes();
}

/** Whether `clock` has always kept the pace of this machine: it is the system's, and no fake timers have moved it. */
export function isMachineTime(clock: Clock): boolean {
  return clock === systemClock && followed === undefined;
}

/**
 * Identifies the timers of the platform. It changes when a test installs or removes fake ones, and then a timer that
 * was set earlier may never fire.
 */
export function currentTimers(): unknown {
  // Every ask calls this. On Deno `setTimeout` is a getter, so it is read only if there is a sign of fakes.
  if (Date === PlatformDate && followed === undefined) return platformSetTimeout;
  const fakeTime = currentFakeTime();
  // A hand-written proxy of `Date` looks like a `FakeTime`, and may stay while its tests replace the timers.
  return fakeTime?.fakeSetTimeout === setTimeout ? fakeTime : setTimeout;
}

/** Wall-clock time, for display. It can go backwards, so it is not used to measure durations. */
export function unixMs(): number {
  return unwrapped(unwrapped(Date).now).call(Date);
}

const realNow = (): number => platformNow.call(platformPerformance);
// Fake timers advance in each turn of the event loop, so a pause would let their time run ahead of the actors.
const mayPause = (): boolean => !isFaked(systemClock);
const polling = "Deno" in globalThis
  ? realSetImmediate && withSocketPolls(realSetImmediate, realNow, mayPause)
  : undefined;
// workerd drops the macrotasks of a request when it ends, so requests cannot share a queue of callbacks.
const inNextTurn = IS_WORKERD
  ? realSetImmediate
  : realSetImmediate && withIoBreaks(polling ?? realSetImmediate, realNow, mayPause);

/**
 * Lets turns of the event loop pass empty until Deno has polled its sockets. The wait ends early if other code computes
 * in those turns, and is skipped under fake timers.
 */
export async function untilSocketPoll(): Promise<void> {
  await polling?.poll();
}

/**
 * The real clock, which a system uses by default: `performance.now()`, `setTimeout` (of any length) and a macrotask to
 * yield. It checks deadlines every 5 ms.
 *
 * It follows the fake timers of vitest, Jest, Sinon and `@std/testing`, and others that replace `Date` and
 * `setTimeout`. A `ManualClock` (from `@cinema/cinema/testing`) does more: at each step it also waits for the actors to
 * finish their work.
 *
 * @example
 * ```ts
 * import { systemClock } from "@cinema/cinema";
 * import { assertGreaterOrEqual } from "@std/assert";
 *
 * const start = systemClock.now();
 * await new Promise<void>((resolve) => void systemClock.schedule(10, resolve));
 * assertGreaterOrEqual(systemClock.now() - start, 9); // ms
 * ```
 */
export const systemClock: Clock = {
  tickMs: DEADLINE_TICK_MS,
  now,
  schedule: (delayMs: number, callback: () => void): ClockTimer => new SystemTimer(delayMs, callback),
  yield: (): Promise<void> =>
    new Promise((resolve) => {
      if (inNextTurn !== undefined) return void inNextTurn(resolve);
      // Jest's jsdom has neither `setImmediate` nor `MessageChannel`. In workerd, a port's messages starve timers.
      if (IS_WORKERD || typeof MessageChannel === "undefined") return void realSetTimeout(resolve, 0);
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
    const clear = clearTimeout;
    const fakeTime = currentFakeTime();
    // In a browser the timer is a number, and there is no process to keep alive.
    (id as { unref?: () => void }).unref?.();
    return {
      cancel(): void {
        if (fakeTime?.state !== "restored") clear(id);
      },
    };
  },
};
