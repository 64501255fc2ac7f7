/**
 * Converts the bounds and cursors of an index query to a range of encoded entries.
 * @module
 */

import { hash } from "../../base/data/rendezvous.ts";
import { fromBase64Url, toBase64Url } from "../../base/data/base64url.ts";
import { shown } from "../../keyed/kind.ts";
import {
  decodeValues,
  encodeValues,
  type IndexValue,
  NULL_TAG,
  TYPE_NAMES,
  typeNameOf,
  typeTagOf,
} from "../../store/index_keys.ts";
import { AFTER_ALL_KEYS, SUCCESSOR_SUFFIX } from "../../store/row_keys.ts";
import type { Span } from "../../store/rows.ts";
import type { IndexPart } from "./protocol.ts";

/**
 * A range of a secondary index, for {@linkcode Entities.list} and {@linkcode Entities.count}. Each bound lists values
 * for the index's leading fields, including those in `prefix`. As in a collection, `[100]` sorts before every entry
 * that starts with 100.
 */
export interface IndexRange {
  /** The name of one of the kind's `indexes`. */
  readonly index: string;
  /**
   * Finds only actors whose first indexed fields equal these values.
   *
   * @default {all actors}
   */
  readonly prefix?: readonly IndexValue[] | undefined;
  /**
   * The lower bound: field values (inclusive), or a listed actor's `cursor` (exclusive). `null` sets no bound.
   *
   * @default {no lower bound}
   */
  readonly after?: readonly IndexValue[] | string | null | undefined;
  /**
   * The exclusive upper bound: field values, or a listed actor's `cursor`. As in SQL, `null` is not below a value.
   *
   * @default {no upper bound}
   */
  readonly before?: readonly IndexValue[] | string | null | undefined;
  /**
   * Whether to list in descending order. The cursor for the next page then goes into `before`.
   *
   * @default {false}
   */
  readonly reverse?: boolean | undefined;
  /**
   * The maximum number of actors that `list` returns; `count` ignores it.
   *
   * @default {Infinity}
   */
  readonly limit?: number | undefined;
  /**
   * How long to wait for an incomplete index or for a shard's new owner, in milliseconds.
   *
   * @default {60_000}
   */
  readonly timeout?: number | undefined;
  /** A signal that aborts the query. */
  readonly signal?: AbortSignal | undefined;
}

/** The options that narrow a range. */
export const BOUND_NAMES = ["prefix", "after", "before"] as const;

type BoundName = typeof BOUND_NAMES[number];

/** The entries of a range. */
export class Bounds {
  /** The parts of the range in ascending order, each from `low` up to but excluding `high`. There is at least one. */
  readonly spans: Pick<Span, "low" | "high">[] = [];
  /** The prefix of this query's error messages. */
  readonly action: string;
  readonly #qualifiedIndexName: string;
  readonly #values: Map<BoundName, readonly IndexValue[]> = new Map();
  /** For each bound that is a cursor, the hash of the index that the cursor came from. */
  readonly #cursorIndexHashes: Map<BoundName, string> = new Map();
  /**
   * For each value of `before`, the encoded values ahead of it. An entry that continues one of these with `null` would
   * be compared by that `null`, so it is left out. A cursor carries their number, so that later pages do the same.
   */
  #stems: readonly string[] = [];

  /**
   * @throws {TypeError | RangeError} If a bound is invalid for every possible index.
   */
  constructor(kind: string, range: IndexRange) {
    this.action = `Cannot read the index ${shown(range.index)} of "${kind}"`;
    this.#qualifiedIndexName = `${kind}/${range.index}`;
    const texts = BOUND_NAMES.map((name) => this.#encodeBound(name, range[name]));
    const [prefix = "", after, before] = texts;
    const boundOutsidePrefix = BOUND_NAMES.find((_, at) => texts[at]?.startsWith(prefix) === false);
    if (boundOutsidePrefix) {
      throw new RangeError(`${this.action}: ${boundOutsidePrefix} must begin with the values of prefix`);
    }
    const start = after ?? prefix;
    let low = after === undefined ? prefix : after + SUCCESSOR_SUFFIX;
    for (const stem of this.#stems) {
      const nulls = stem + NULL_TAG;
      // The range begins after these entries, or a bound asks for them with a `null` of its own.
      if (nulls <= start || before!.startsWith(nulls)) continue;
      if (stem > start) this.spans.push({ low, high: nulls });
      low = nulls + AFTER_ALL_KEYS;
    }
    this.spans.push({ low, high: before ?? prefix + AFTER_ALL_KEYS });
  }

  /** Throws unless the bounds fit the index, as the owners of its shards describe it. */
  check(parts: readonly IndexPart[]): void {
    const { fields } = parts[0]!;
    for (const [name, indexHash] of this.#cursorIndexHashes) {
      if (indexHash !== this.#indexHashOf(fields)) {
        throw this.#invalidBoundError(`${name} is a cursor of another index`);
      }
    }
    for (const [name, values] of this.#values) {
      if (values.length > fields.length) {
        throw this.#invalidBoundError(
          `${name} has ${values.length} values, but the fields are only ${fields.join(", ")}`,
        );
      }
      for (const [at, value] of values.entries()) {
        const tags = parts.map(({ types }) => types[at]).join("").replaceAll(NULL_TAG, "");
        if (value === null || tags === "" || tags.includes(typeTagOf(value)!)) continue;
        throw this.#invalidBoundError(
          `the field "${fields[at]}" is ${TYPE_NAMES[tags[0]!]}, but ${name} has ${typeNameOf(value)}`,
        );
      }
    }
  }

  /** The cursor of an entry. */
  cursorOf(entry: string, fields: readonly string[]): string {
    const stemCount = this.#stems.filter((stem) => entry.startsWith(stem)).length;
    return withChecksum(`${toBase64Url(entry)}.${this.#indexHashOf(fields)}${stemCount > 0 ? `-${stemCount}` : ""}`);
  }

  #indexHashOf(fields: readonly string[]): string {
    return hash(`${this.#qualifiedIndexName}/${fields}`).toString(36);
  }

  #encodeBound(name: BoundName, bound: unknown): string | undefined {
    const takesCursor = name !== "prefix";
    // `URLSearchParams.get` returns null for the missing cursor of a first page.
    if (bound === undefined || (bound === null && takesCursor)) return undefined;
    if (typeof bound === "string" && takesCursor) return this.#readCursor(name, bound);
    if (!Array.isArray(bound) || (bound.length === 0 && name !== "prefix")) {
      throw this.#invalidBoundError(`${name} must be an array with values for the first fields, such as ["ada"]`);
    }
    for (const value of bound) {
      if (typeTagOf(value) === undefined) {
        throw this.#invalidBoundError(`${name} has ${typeNameOf(value)}, which no index holds`);
      }
    }
    this.#values.set(name, [...bound]);
    if (name === "before") this.#stems = stemsOf(bound);
    return encodeValues(bound);
  }

  #readCursor(name: BoundName, cursor: string): string {
    const [text = "", origin = ""] = cursor.split(".", 2);
    const entry = fromBase64Url(text);
    if (!entry?.endsWith(SUCCESSOR_SUFFIX) || withChecksum(`${text}.${origin}`) !== cursor) {
      throw this.#invalidBoundError(
        `${name} must be an array of values or the cursor of a listed actor, but is ${shown(cursor)}`,
      );
    }
    const [indexHash = "", stemCount = 0] = origin.split("-");
    this.#cursorIndexHashes.set(name, indexHash);
    if (name === "before") this.#stems = stemsOf(decodeValues(entry).slice(0, Number(stemCount)));
    return entry;
  }

  #invalidBoundError(why: string): TypeError {
    return new TypeError(`${this.action}: ${why}`);
  }
}

function stemsOf(values: readonly IndexValue[]): string[] {
  return values.map((_, at) => encodeValues(values.slice(0, at)));
}

function withChecksum(text: string): string {
  return `${text}.${hash(text).toString(36)}`;
}
