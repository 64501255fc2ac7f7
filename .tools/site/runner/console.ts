/**
 * The console of a program in the page. The Worker's own console writes only to the browser's developer tools.
 *
 * @module
 */

import { formatLine, formatTable, inspect } from "./format.ts";

/** Shows one call's text. `values` are the arguments from which the text was made. */
export type Print = (kind: "output" | "error", text: string, values: readonly unknown[]) => void;

/** The methods of `console` that write something, or that change what the others write. */
export function consoleOf(print: Print): Omit<Console, "clear" | "Console" | "profile" | "profileEnd" | "timeStamp"> {
  const counts = new Map<string, number>();
  const startTimes = new Map<string, number>();
  let depth = 0;

  const writer = (kind: "output" | "error") => (...values: unknown[]): void =>
    print(kind, formatLine(values).replace(/^/gm, "  ".repeat(depth)), values);
  const log = writer("output");
  const error = writer("error");

  /** Puts `label` before the values, whose first may have format specifiers. */
  function labelled(label: string, values: readonly unknown[]): unknown[] {
    const [first, ...rest] = values;
    if (values.length === 0) return [label];
    return typeof first === "string" ? [`${label}: ${first}`, ...rest] : [`${label}:`, ...values];
  }

  function group(...label: unknown[]): void {
    if (label.length > 0) log(...label);
    depth++;
  }

  function timeLog(label = "default", ...values: unknown[]): void {
    const start = startTimes.get(label);
    if (start === undefined) error(`Timer '${label}' does not exist`);
    else log("%s: %sms", label, (performance.now() - start).toFixed(1), ...values);
  }

  return {
    log,
    info: log,
    debug: log,
    dirxml: log,
    warn: error,
    error,
    trace: (...values) => error(...labelled("Trace", values)),
    dir: (value) => log(typeof value === "string" ? value : inspect(value)),
    table: (data, only) => log(typeof data === "object" && data !== null ? formatTable(data, only) : data),
    assert(condition, ...values): void {
      if (!condition) error(...labelled("Assertion failed", values));
    },
    group,
    groupCollapsed: group,
    groupEnd(): void {
      depth = Math.max(0, depth - 1);
    },
    count(label = "default"): void {
      counts.set(label, (counts.get(label) ?? 0) + 1);
      log(`${label}: ${counts.get(label)}`);
    },
    countReset: (label = "default") => counts.delete(label),
    time: (label = "default") => startTimes.set(label, performance.now()),
    timeLog,
    timeEnd(label = "default"): void {
      timeLog(label);
      startTimes.delete(label);
    },
  };
}
