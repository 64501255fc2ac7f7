// One value of every kind, and a text that tells two values apart on any runtime.

import { Buffer } from "node:buffer";
import { registerClass, Rejection } from "../../mod.ts";

/** A registered class whose data is out of reach of `JSON.stringify`. */
class Money {
  readonly #cents: bigint;
  constructor(cents: bigint) {
    this.#cents = cents;
  }
  get cents(): bigint {
    return this.#cents;
  }
}
class CardError extends Error {
  override name = "CardError";
  at: Date = new Date(5);
}
/** A registered refusal, with a field of its own. */
export class Closed extends Rejection<undefined> {
  readonly held: unknown;
  constructor(held: unknown) {
    super("Closed");
    this.held = held;
  }
}
registerClass("Money", Money, { encode: (money) => money.cents, decode: (cents) => new Money(cents) });
registerClass("CardError", CardError);
registerClass("Closed", Closed);

class Point {
  x = 1;
}
class Decimal {
  toJSON(): string {
    return "1.50";
  }
}

const LOOKALIKE = '{"$Date":"2020-01-01T00:00:00.000Z","$$":["$",{"$class Money":1}],"__proto__":{"$Set":[]}}';

/** Not every runtime has Temporal. */
const TEMPORAL: Record<string, () => unknown> = typeof Temporal === "undefined" ? {} : {
  "Temporal": () => [
    Temporal.Instant.from("2020-01-01T00:00:00.000000001Z"),
    Temporal.ZonedDateTime.from("2020-10-25T02:30+01:00[Europe/Berlin]"),
    Temporal.PlainDate.from("2020-02-29"),
    Temporal.PlainTime.from("12:30"),
    Temporal.PlainDateTime.from("2020-02-29T12:30"),
    Temporal.PlainYearMonth.from("2020-02"),
    Temporal.PlainMonthDay.from("02-29"),
    Temporal.Duration.from("P1DT2H"),
  ],
};

/** The values by their names, in groups that every boundary treats alike. */
export const GROUPS: Record<string, Record<string, () => unknown>> = {
  json: {
    "JSON": () => ({ text: "é\u{1F600}\0\n", list: [1.5, true, null, {}] }),
    "data that looks like tags": () => JSON.parse(LOOKALIKE),
    "a string that looks like a tagged text": () => '${"$undefined":0}',
  },
  builtIn: {
    "undefined": () => [undefined, 1],
    "Infinity": () => [Infinity, -Infinity],
    "bigint": () => -(10n ** 30n),
    "Date": () => new Date(1_234),
    "Map": () => new Map<unknown, unknown>([["a", new Set([1n])], [new Date(0), undefined], [{ id: 1 }, null]]),
    "Set": () => new Set(["b", "a"]),
    "Uint8Array": () => new Uint8Array([9, 0, 255, 7]).subarray(1, 3),
    "Buffer": () => Buffer.from("abc"),
    "ArrayBuffer": () => new Uint8Array([1, 2]).buffer,
    "URL": () => new URL("https://example.com/a?b=c#d"),
    "data that looks like tags, beside a Date": () => [JSON.parse(LOOKALIKE), new Date(0)],
    ...TEMPORAL,
  },
  errors: {
    "error": () => Object.assign(new RangeError("Too far", { cause: new Error("Why") }), { status: 402n }),
    "registered error": () => new CardError("Declined"),
  },
  registered: { "registered class": () => new Money(150n) },
  unregistered: { "class with fields": () => new Point(), "class with toJSON": () => new Decimal() },
  invalid: {
    "NaN": () => NaN,
    "invalid Date": () => new Date(NaN),
    "function": () => () => {},
    "cycle": () => {
      const list: unknown[] = [];
      list.push(list);
      return list;
    },
  },
};

const MAKERS: Record<string, () => unknown> = Object.assign({}, ...Object.values(GROUPS));

/** What crosses a boundary. An error about its value must name the path, `sample`. */
export function boxOf(name: string): { sample: unknown } {
  return { sample: MAKERS[name]!() };
}

/** The types and the contents of a value. It uses nothing of the code under test. */
export function describe(value: unknown, depth = 0): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "function") return "function";
  if (typeof value !== "object" || value === null) return typeof value === "bigint" ? `${value}n` : `${value}`;
  if (depth > 10) return "…";
  const list = (parts: Iterable<unknown>) => `[${Array.from(parts, (part) => describe(part, depth + 1))}]`;
  const fields = (of: object) =>
    `{${Object.keys(of).sort().map((k) => `${k}:${describe(Reflect.get(of, k), depth + 1)}`)}}`;
  const type = value.constructor.name;
  if (Array.isArray(value)) return list(value);
  if (value instanceof Error) {
    return type + fields({ ...value, name: value.name, message: value.message, cause: value.cause });
  }
  if (value instanceof Date) return `Date(${value.getTime()})`;
  if (value instanceof Money) return `Money(${describe(value.cents)})`;
  if (value instanceof ArrayBuffer) return type + list(new Uint8Array(value));
  if (Symbol.iterator in value) return type + list(value as Iterable<unknown>);
  if (Symbol.toStringTag in value || value instanceof URL) return `${type}(${value})`;
  return (type === "Object" ? "" : type) + fields(value);
}
