/**
 * The parameters of a request. One that is wrong or unknown is refused, because a repair with a misspelt filter would
 * otherwise change every workflow.
 * @module
 */

import { keepStart } from "../../../src/spi.ts";
import { NAME_CHARS_MAX, ROWS_DEFAULT, ROWS_MAX } from "../limits.ts";

/** Why a request is refused, with the status of its response. */
export class RouteError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** A user's text in an error. */
export function quoted(text: string): string {
  return JSON.stringify(keepStart(text, NAME_CHARS_MAX));
}

/** The query of a URL, or the fields of a JSON object. */
export class Query {
  readonly #values: URLSearchParams;

  /** Refuses a parameter that is not among `names`. */
  constructor(values: URLSearchParams, names: readonly string[]) {
    const unknown = [...values.keys()].find((name) => !names.includes(name));
    if (unknown !== undefined) throw unknownError(unknown, names);
    this.#values = values;
  }

  /** Reads the fields of an object. A list counts as a parameter that is repeated. */
  static of(fields: unknown, names: readonly string[]): Query {
    if (typeof fields !== "object" || fields === null || Array.isArray(fields)) {
      throw new RouteError(400, `Expected a JSON object with the fields ${names.join(", ")}`);
    }
    const pairs = Object.entries(fields).flatMap(([name, value]) => {
      if (!names.includes(name)) throw unknownError(name, names);
      const items: unknown[] = [value].flat();
      if (items.length > 0 && items.every((item) => typeof item !== "object")) {
        return items.map((item) => [name, `${item}`]);
      }
      throw new RouteError(400, `${quoted(name)} must be a string, a number, a boolean, or a list of one or more`);
    });
    return new Query(new URLSearchParams(pairs), names);
  }

  all(name: string): string[] {
    return this.#values.getAll(name);
  }

  text(name: string): string | undefined {
    const [text, second] = this.all(name);
    if (second !== undefined) throw new RouteError(400, `The parameter "${name}" can be given only once`);
    return text;
  }

  required(name: string): string {
    const text = this.text(name);
    if (text === undefined) throw new RouteError(400, `The parameter "${name}" is missing`);
    return text;
  }

  integer(name: string, min = 0, max: number = Number.MAX_SAFE_INTEGER): number | undefined {
    return this.#parsed(name, `a whole number from ${min} to ${max}`, (text) => {
      return /^-?\d+$/.test(text) && +text >= min && +text <= max ? +text : undefined;
    });
  }

  /** The size of a page. */
  get limit(): number {
    return this.integer("limit", 1, ROWS_MAX) ?? ROWS_DEFAULT;
  }

  flag(name: string): boolean | undefined {
    return this.#parsed(name, "true or false", (text) => text === "true" ? true : text === "false" ? false : undefined);
  }

  /** A time in ms since 1970. A number must have 12 or 13 digits, or be 0: others are in another unit. */
  time(name: string, now: number): number | undefined {
    return this.#parsed(
      name,
      "an age such as 30m, 2h or 7d, an ISO date such as 2026-12-25, or ms (not seconds) since 1970",
      (text) => {
        const [, amount, unit] = /^(\d+) ?([smhd])$/.exec(text) ?? [];
        if (unit !== undefined) return now - Number(amount) * UNIT_MS[unit]!;
        if (/^\d+$/.test(text)) return /^(0|[1-9]\d{11,12})$/.test(text) ? Number(text) : undefined;
        // `Date` takes 31 February for a day in March.
        const day = text.slice(0, 10);
        if (!/^\d{4}-\d\d-\d\d$/.test(day) || new Date(day).toJSON()?.slice(0, 10) !== day) return undefined;
        // Without a zone, the result would depend on that of the server.
        const iso = /^\d{4}-\d\d-\d\d[T ][\d:.]+$/.test(text) ? `${text}Z` : text;
        return Number.isNaN(Date.parse(iso)) ? undefined : Date.parse(iso);
      },
    );
  }

  /** The fields and indexes that lead to a part of a value. */
  get path(): string[] {
    return this.#parsed("path", 'a JSON list such as ["items",3]', (text) => {
      const path = partsOf(text);
      return Array.isArray(path) ? path.map(String) : undefined;
    }) ?? [];
  }

  /** The key after which a page of a collection begins. */
  get rowKey(): string | number | (string | number)[] | undefined {
    return this.#parsed("after", "the key of a row as JSON", partsOf);
  }

  #parsed<T>(name: string, rule: string, parse: (text: string) => T | undefined): T | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const value = parse(text);
    if (value === undefined) throw new RouteError(400, `"${name}" must be ${rule}, but is ${quoted(text)}`);
    return value;
  }
}

function unknownError(name: string, names: readonly string[]): RouteError {
  const advice = name === "tags" && names.includes("tag") ? 'tag, as in "customer=ada"' : names.join(", ") || "none";
  return new RouteError(400, `There is no parameter ${quoted(name)} here: use ${advice}`);
}

/** A string, a number, or a list of those, from JSON. */
function partsOf(text: string): string | number | (string | number)[] | undefined {
  try {
    const parts = JSON.parse(text);
    return [parts].flat().every((part) => typeof part === "string" || typeof part === "number") ? parts : undefined;
  } catch {
    return undefined;
  }
}
