/**
 * The wrappers through which the code of a workflow reads its own time and random values. They are in place only during
 * an activation. Other code that runs then, or that has kept a wrapper, gets the values of the platform.
 * @module
 */

import { type Exchangeable, isIntercepted, unwrapped } from "../../base/platform/exchange.ts";
import type { Warning } from "../api/warning.ts";
import type { DeterministicValues } from "./replayed_time_and_random.ts";

/** The execution of a workflow that the running code belongs to. */
export interface DeterministicReader {
  readonly deterministicValues: DeterministicValues;
  /** Whether `new Date()` returns the real time; see `lenient_end.ts`. */
  readonly isLenient: boolean;
  warn(warning: Warning): void;
}

/** Returns the active workflow execution, or undefined if the caller is not its code. */
type ReaderLookup = () => DeterministicReader | undefined;

type Method<R> = (this: unknown, ...args: unknown[]) => R;

const RANDOM_BYTES_WARNING: Warning = {
  text: "The code calls crypto.getRandomValues() between its steps, perhaps through a library for ids, and every " +
    "replay gets other bytes. Move that call into a step, or use crypto.randomUUID(), which repeats",
  topic: "random bytes",
  isAboutCode: true,
};

/** The warning that a workflow gets if a global cannot be replaced. */
export function readOnlyWarning(name: string): Warning {
  const text = `The property "${name}" of a global is read-only, as with node --frozen-intrinsics, so Cinema cannot ` +
    "wrap it. The time and random values between steps may then differ in a replay, and a receive() in a " +
    "Promise.race() may take a message after it has lost. Do not freeze the globals, or get such values from steps " +
    "and use race()";
  return { text, topic: "read-only global", isAboutCode: true };
}

const platform = globalThis as unknown as {
  readonly Temporal?: typeof Temporal;
  readonly process?: { getBuiltinModule?(name: string): object | undefined };
};

/** Accessors for the global `Date`. V8 assigns a global ten times faster by a literal name than by a computed one. */
const GLOBAL_DATE_ACCESSOR = {
  get Date(): DateConstructor {
    return Date;
  },
  set Date(value: DateConstructor) {
    globalThis.Date = value;
  },
};

/** The time and random globals that are replaced. */
export function timeAndRandom(readerOf: ReaderLookup): Exchangeable[] {
  /** Guards against re-entry: one wrapped function may call another, and only the outer call must be recorded. */
  let isDrawing = false;
  const replayable = <R>(read: (values: DeterministicValues, draw: () => R) => R) => (real: Method<R>): Method<R> =>
    function (...args) {
      const reader = isDrawing ? undefined : readerOf();
      if (reader === undefined) return real.apply(this, args);
      isDrawing = true;
      try {
        return read(reader.deterministicValues, () => real.apply(this, args));
      } finally {
        isDrawing = false;
      }
    };
  const uuid = replayable<string>((values, draw) => values.uuid(draw));
  const globals: Exchangeable[] = [
    { of: () => Date, name: "now", wrap: replayable<number>((values) => values.now()) },
    { of: () => Math, name: "random", wrap: replayable<number>((values, draw) => values.random(draw)) },
    { of: () => crypto, name: "randomUUID", wrap: uuid },
  ];
  // Wrap `node:crypto` too, because its `crypto.randomUUID()` looks the same as the global one in user code.
  const nodeCrypto = platform.process?.getBuiltinModule?.("node:crypto");
  if (nodeCrypto !== undefined) globals.push({ of: () => nodeCrypto, name: "randomUUID", wrap: uuid });
  const { Temporal } = platform;
  if (Temporal !== undefined) {
    globals.push({ of: () => Temporal, name: "Now", wrap: (real) => temporalNow(Temporal, real, readerOf) });
  }
  const withWarning = (real: Method<unknown>): Method<unknown> =>
    function (...args) {
      readerOf()?.warn(RANDOM_BYTES_WARNING);
      return real.apply(this, args);
    };
  return [
    ...globals,
    { of: () => GLOBAL_DATE_ACCESSOR, name: "Date", wrap: (real) => dateClass(real, readerOf) },
    // Replace the prototype's constructor too, so that `date.constructor === Date` stays true.
    { of: () => Date.prototype, name: "constructor", wrap: () => Date },
    { of: () => crypto, name: "getRandomValues", wrap: withWarning },
  ];
}

/** Returns a `Date` class that reads the workflow's time, and shares the real prototype and static methods. */
function dateClass(Real: DateConstructor, readerOf: ReaderLookup): object {
  function wrapper(...args: unknown[]): unknown {
    const reader = new.target === undefined || args.length === 0 ? readerOf() : undefined;
    const now = reader?.isLenient ? undefined : reader?.deterministicValues.now();
    if (new.target === undefined) return now === undefined ? Real() : new Real(now).toString();
    return Reflect.construct(Real, now === undefined ? args : [now], unwrapped(new.target));
  }
  // Libraries recognize a date by the name of its constructor.
  Object.defineProperties(wrapper, { name: { value: Real.name }, prototype: { value: Real.prototype } });
  // If a proxy intercepts `Date.now`, as under `FakeTime`, it cannot be replaced. So give this class its own `now`.
  if (isIntercepted(Real, "now")) {
    Object.assign(wrapper, { now: () => readerOf()?.deterministicValues.now() ?? Real.now() });
  }
  return Object.setPrototypeOf(wrapper, Real);
}

function temporalNow({ Instant }: typeof Temporal, real: typeof Temporal.Now, readerOf: ReaderLookup): object {
  const instant = (): Temporal.Instant => {
    const now = readerOf()?.deterministicValues.now();
    return now === undefined ? real.instant() : Instant.fromEpochMilliseconds(now);
  };
  const zoned = (zone: Temporal.TimeZoneLike = real.timeZoneId()) => instant().toZonedDateTimeISO(zone);
  const now: Omit<typeof Temporal.Now, "timeZoneId"> = {
    instant,
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (zone) => zoned(zone).toPlainDateTime(),
    plainDateISO: (zone) => zoned(zone).toPlainDate(),
    plainTimeISO: (zone) => zoned(zone).toPlainTime(),
  };
  return Object.setPrototypeOf(now, real);
}
