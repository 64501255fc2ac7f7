/**
 * Recognizes the fake timers of tests. Those of vitest, Jest and Sinon all come from `@sinonjs/fake-timers`, which
 * gives each function that it replaces a property `clock`. That clock keeps the originals.
 * @module
 */

/** The part of the clock of `@sinonjs/fake-timers` that is used here. */
interface FakeClock {
  /** The fake date, which `setSystemTime` moves without firing timers. */
  readonly now: number;
  /** The fake time that has passed. */
  readonly performance?: { now(): number };
  readonly [original: `_${string}`]: unknown;
}

/** The fake clock that has replaced a global, if any. */
export function fakeClockOf(replaced: unknown): FakeClock | undefined {
  return (replaced as { readonly clock?: FakeClock } | undefined)?.clock;
}

/** A global of the platform, even if fake timers have replaced it before this library was loaded. */
export function unfaked<T>(name: "setImmediate" | "setTimeout" | "clearTimeout" | "queueMicrotask" | "performance"): T {
  const current: unknown = Reflect.get(globalThis, name);
  return (fakeClockOf(current)?.[`_${name}`] ?? current) as T;
}
