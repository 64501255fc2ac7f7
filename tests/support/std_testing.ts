/**
 * Stand-ins for `FakeTime`, `spy` and `stub` of `@std/testing`. `deno task generate real-std` replaces this file by
 * one that exports the real ones, so tests may use only what those have too.
 *
 * @module
 */

const PLATFORM = { Date, setTimeout, clearTimeout };

interface Timer {
  readonly dueAt: number;
  readonly callback: () => void;
}

/** The state of the installed `FakeTime`. */
interface Timeline {
  now: number;
  lastId: number;
  readonly timers: Map<number, Timer>;
}

let installed: Timeline | undefined;

function timeline(): Timeline {
  if (installed === undefined) throw new Error("The time is not faked");
  return installed;
}

const fakeNow = (): number => installed?.now ?? PLATFORM.Date.now();

const FAKES = {
  // deno-lint-ignore cinema/plain-language -- The `Date` of the real class is a proxy too.
  Date: new Proxy(Date, {
    get: (real, name) => name === "now" ? fakeNow : Reflect.get(real, name),
    construct: (real, args) => Reflect.construct(real, args.length === 0 ? [fakeNow()] : args),
  }),
  setTimeout(callback: () => void, delayMs = 0): number {
    const time = timeline();
    time.lastId++;
    time.timers.set(time.lastId, { callback, dueAt: time.now + delayMs });
    return time.lastId;
  },
  clearTimeout: (id: number): void => void timeline().timers.delete(id),
};

/**
 * Fake timers with the traits that set the real class apart from Sinon's: `Date` is a proxy, all instances share their
 * functions, those throw after a restore, and each instance numbers its timers from 1.
 */
export class FakeTime implements Disposable {
  constructor(start: number = Date.now()) {
    Object.assign(globalThis, FAKES);
    installed = { now: start, lastId: 0, timers: new Map() };
  }

  /** Calls a function with the platform's timers, which stay until its promise has settled. */
  static restoreFor<T>(callback: () => T | Promise<T>): Promise<T> {
    Object.assign(globalThis, PLATFORM);
    const result = callback();
    if (result instanceof Promise) return result.finally(() => Object.assign(globalThis, FAKES));
    Object.assign(globalThis, FAKES);
    return Promise.resolve(result);
  }

  /** Moves the time to the next timer, and returns whether there was one. */
  next(): boolean {
    return this.#fireNext(Infinity);
  }

  /** Lets pending work run, and then moves the time without a pause between its timers. */
  async tickAsync(ms: number): Promise<void> {
    await new Promise((resolve) => FakeTime.restoreFor(() => setTimeout(resolve, 0)));
    const end = timeline().now + ms;
    while (this.#fireNext(end));
    timeline().now = end;
  }

  [Symbol.dispose](): void {
    installed = undefined;
    Object.assign(globalThis, PLATFORM);
  }

  #fireNext(end: number): boolean {
    const time = timeline();
    const [first] = [...time.timers].sort(([, a], [, b]) => a.dueAt - b.dueAt);
    if (first === undefined) return false;
    const [id, { dueAt, callback }] = first;
    if (dueAt > end) return false;
    time.timers.delete(id);
    time.now = dueAt;
    callback();
    return true;
  }
}

/** A replaced method, which `using` puts back. */
export interface Spy extends Disposable {
  readonly calls: readonly { readonly args: unknown[] }[];
}

/** Replaces a method by `fake`. The replacement has the length 0, and keeps the method as `original`. */
export function stub<T extends object>(holder: T, name: keyof T, fake: (...args: never[]) => unknown): Spy {
  const own = Object.getOwnPropertyDescriptor(holder, name);
  const original = holder[name];
  const calls: { args: unknown[] }[] = [];
  function replacement(this: unknown, ...args: unknown[]): unknown {
    calls.push({ args });
    return Reflect.apply(fake, this, args);
  }
  function restore(): void {
    if (own === undefined) Reflect.deleteProperty(holder, name);
    else Object.defineProperty(holder, name, own);
  }
  Object.defineProperty(holder, name, { value: replacement, configurable: true });
  return Object.assign(replacement, { original, calls, [Symbol.dispose]: restore });
}

/** Records the calls of a method, which still runs. */
export function spy<T extends object>(holder: T, name: keyof T): Spy {
  return stub(holder, name, holder[name] as () => unknown);
}
