/**
 * Converts between instants and a time zone's wall times. Both are Unix milliseconds, with wall times read as UTC.
 * @module
 */

/**
 * One day, which bounds the searches here: no zone is more than a day from UTC, and none changes its clocks twice
 * within two days.
 */
export const DAY_MS = 86_400_000;

/** A time zone, with the rules that the runtime has for it. */
export class TimeZone {
  /** Undefined for UTC, to avoid the several milliseconds that the first use of `Intl` takes. */
  readonly #format: Intl.DateTimeFormat | undefined;

  /** @throws {RangeError} If the runtime knows no zone of this name. */
  constructor(name: string) {
    if (name !== "UTC") this.#format = new Intl.DateTimeFormat("en-US", { timeZone: name, timeZoneName: "longOffset" });
  }

  /** By how many ms the wall time is ahead of UTC at an instant. */
  offsetAt(instant: number): number {
    const parts = this.#format?.format(instant).match(/GMT([+-])(\d+):(\d+)(?::(\d+))?/) ?? [];
    const [, sign, hours = 0, minutes = 0, seconds = 0] = parts;
    return (sign === "-" ? -1_000 : 1_000) * (3_600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
  }

  /** The instants at which the clocks show a wall time, in order: none if they skip it, and two if they repeat it. */
  instantsOf(wall: number): number[] {
    const before = this.offsetAt(wall - DAY_MS);
    const after = this.offsetAt(wall + DAY_MS);
    if (before === after) return [wall - before];
    return [before, after].filter((offset) => this.offsetAt(wall - offset) === offset).map((offset) => wall - offset);
  }

  /** Finds the first instant after `from` with a different UTC offset, by bisection. One must exist by `to`. */
  changeBetween(from: number, to: number): number {
    const offset = this.offsetAt(from);
    while (to - from > 1) {
      const middle = Math.floor((from + to) / 2);
      if (this.offsetAt(middle) === offset) from = middle;
      else to = middle;
    }
    return to;
  }
}

/** Normalizes the whitespace in a zone name, so that `" America/New York\r"` becomes `"America/New_York"`. */
export function normalizeZoneName(name: string): string {
  return name.split("/").map((part) => part.trim().replace(/\s+/g, "_")).join("/");
}

/**
 * Returns the time zone with this name, in any letter case.
 *
 * @throws {RangeError} If there is no such zone.
 */
export function zoneOf(name: string): TimeZone {
  try {
    // Reject abbreviations: runtimes read "BST" as Bangladesh, and "EST" as a zone without daylight saving time.
    if (/^(?!UTC|GMT)[A-Z]{3}$/i.test(name)) throw new RangeError("An abbreviation is ambiguous");
    return new TimeZone(name);
  } catch (cause) {
    throw new RangeError(`Cannot use "${name}" as a time zone: pass a name such as "Europe/Berlin"`, { cause });
  }
}
