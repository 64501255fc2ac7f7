/**
 * The parameters of a request. One that is wrong or unknown is refused, because a repair with a misspelt filter would
 * otherwise change every workflow.
 * @module
 */

import { keepStart } from "../../actor/spi.ts";
import type { TimeZone } from "../../entities/spi.ts";
import { NAME_CHARS_MAX, ROWS_DEFAULT, ROWS_MAX } from "../limits.ts";
import { parseBound, parseTime, timeFormsFor } from "./times.ts";

/** Why a request is refused, with the status of its response. */
export class RouteError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

const FLAGS = new Map([["true", true], ["false", false]]);

/** A user's text in an error. */
export function quoted(text: string): string {
  return JSON.stringify(keepStart(text, NAME_CHARS_MAX));
}

/** Points out white space at the start or end of a text that must match exactly. */
export function straySpaceIn(what: string, text: string | undefined): string | undefined {
  if (text === undefined || text === text.trim()) return undefined;
  return `The ${what} ${quoted(text)} ${text === text.trimStart() ? "ends" : "begins"} with white space.`;
}

/** A message, followed by a hint if there is one. */
export function withHint(message: string, hint: string | undefined): string {
  return hint === undefined ? message : `${message}. ${hint}`;
}

/** The query of a URL, or the fields of a JSON object. */
export class RequestFields {
  readonly #values: URLSearchParams;

  /** Refuses a parameter that is not among `names`. */
  constructor(values: URLSearchParams, names: readonly string[]) {
    const unknown = [...values.keys()].find((name) => !names.includes(name));
    if (unknown !== undefined) throw unknownError(unknown, names);
    this.#values = values;
  }

  /** Reads the fields of an object. A list counts as a parameter that is repeated. */
  static of(fields: unknown, names: readonly string[]): RequestFields {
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
    return new RequestFields(new URLSearchParams(pairs), names);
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
    return this.#parsed(name, "true or false", (text) => FLAGS.get(text.toLowerCase()));
  }

  /** A time in ms since 1970. */
  time(name: string, now: number): number | undefined {
    return this.#parsed(name, timeFormsFor(this.text(name)), (text) => parseTime(text, now));
  }

  /** An inclusive end of a range of time, whose dates are read in a zone. */
  bound(name: "from" | "to", now: number, zone: TimeZone): number | undefined {
    return this.#parsed(name, timeFormsFor(this.text(name)), (text) => parseBound(text, now, zone, name));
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
    const value = parse(text.trim());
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
