/**
 * All stored data leaves the observer through this module. It checks that showing data is enabled, removes hidden
 * fields, and truncates values to a size that a browser renders quickly.
 * @module
 */

import { excerptOf } from "../../entities/spi.ts";
import { EXCERPT_CHARS } from "../limits.ts";
import type { Excerpt } from "./documents.ts";
import { quoted, type RequestFields, RouteError } from "./query.ts";

/** What stands in the place of a hidden value. */
export const HIDDEN = "[hidden]";

/** The fields of an object that is a pair, such as `{ name: "password", value }`. */
const PAIR_NAME = /^(name|key|field|label|id|type)$/i;
const PAIR_VALUE = /^values?$/i;

/** A piece of a value, before anything is hidden. */
type Piece = Omit<Excerpt, "id">;

/** Where a piece begins: at item `from` of the part at `path`. */
interface PieceStart {
  readonly path: readonly string[];
  readonly from: number;
}

/** Reads a piece of a value. */
export type ReadPiece = (at: PieceStart & { readonly maxLength: number }) => Piece | Promise<Piece>;

/** Reads a value that is already in memory. */
export function piecesOf(whole: unknown): ReadPiece {
  return ({ path, from, maxLength }) => excerptOf(whole, path, from, maxLength);
}

/** What the observer may show of stored data. */
export class Disclosure {
  /** Whether it shows any. */
  readonly isOn: boolean;
  /** Whether it hides any field. */
  readonly hidesAny: boolean;
  readonly #names: ReadonlySet<string>;
  readonly #patterns: readonly RegExp[];

  /** @throws {TypeError} Unless `hide` is a list of strings and regular expressions. */
  constructor(isOn: boolean, hide: readonly (string | RegExp)[]) {
    if (!Array.isArray(hide) || !hide.every((rule) => typeof rule === "string" || rule instanceof RegExp)) {
      throw new TypeError('hide must be a list of field names and regular expressions, such as ["card", /token/i]');
    }
    const path = hide.find((rule) => typeof rule === "string" && /[.[*]/.test(rule));
    if (path !== undefined) {
      throw new TypeError(
        `hide takes no paths or wildcards, but has ${quoted(`${path}`)}: name only the field, which is hidden at any ` +
          "depth, or use a regular expression for a name with such a character",
      );
    }
    this.isOn = isOn;
    this.hidesAny = hide.length > 0;
    this.#names = new Set(hide.filter((rule) => typeof rule === "string").map((name) => name.toLowerCase()));
    this.#patterns = hide.filter((rule) => rule instanceof RegExp);
  }

  /** Whether all stored data may be shown. */
  get isComplete(): boolean {
    return this.isOn && !this.hidesAny;
  }

  /** Whether the value of a field, tag, step or collection of this name is hidden. */
  hides(name: unknown): boolean {
    if (typeof name !== "string") return false;
    // Unlike `test`, `search` keeps no position between calls.
    return this.#names.has(name.toLowerCase()) || this.#patterns.some((pattern) => name.search(pattern) >= 0);
  }

  /** Refuses a request unless it may see what has these names. */
  demand(...names: readonly unknown[]): void {
    if (!this.isOn) throw new RouteError(403, "This observer does not show stored data: pass data: true to observer()");
    const hidden = names.find((name) => this.hides(name));
    if (hidden !== undefined) {
      throw new RouteError(403, `${quoted(`${hidden}`)} is hidden by the observer's hide option`);
    }
  }

  /** Refuses a request unless it may see these fields, such as `"address.city"`, apart from the rest of their state. */
  demandFields(fields: readonly string[]): void {
    const names = fields.flatMap((field) => field.split("."));
    this.demand(...names);
    const ofPair = names.find((name) => PAIR_VALUE.test(name) || name === "1");
    if (this.hidesAny && ofPair !== undefined) throw pairError(ofPair);
  }

  /** Refuses a request unless it may see the names of groups, which can come from any field of an input. */
  demandGroups(): void {
    this.demand();
    if (this.hidesAny) throw new RouteError(403, "The groups of queues are hidden by the observer's hide option");
  }

  tags(tags: Readonly<Record<string, string>> = {}): Record<string, string> | undefined {
    if (!this.isOn) return undefined;
    return Object.fromEntries(Object.entries(tags).map(([name, value]) => [name, this.hides(name) ? HIDDEN : value]));
  }

  /** The meta of a workflow. A rule can hide one of its names, or all of them as the field `meta`. */
  meta(meta: Readonly<Record<string, string>>): Record<string, string> | undefined {
    return this.tags(this.hides("meta") ? Object.fromEntries(Object.keys(meta).map((name) => [name, HIDDEN])) : meta);
  }

  /** About the first `chars` characters of a value. */
  excerpt(id: string, value: unknown, chars: number): Excerpt | undefined {
    return this.isOn ? this.screen(id, excerptOf(value, [], 0, chars)) : undefined;
  }

  /** The part of a value that a query names with `path` and `offset`. */
  async part(id: string, read: ReadPiece, query: RequestFields): Promise<Excerpt> {
    const { path } = query;
    const from = query.integer("offset") ?? 0;
    this.demand(...path);
    for (const [at, name] of [...path, `${from}`].entries()) {
      if (name !== "1") continue;
      // This may be the value of a pair, whose name stands before it.
      this.demand((await read({ path: [...path.slice(0, at), "0"], from: 0, maxLength: EXCERPT_CHARS })).value);
    }
    for (const [at, name] of path.entries()) {
      if (!this.hidesAny || !PAIR_VALUE.test(name)) continue;
      const pair = await read({ path: path.slice(0, at), from: 0, maxLength: EXCERPT_CHARS });
      const isCut = pair.omitted.some((cut) => cut.path.length === at);
      if (isCut || this.#isNamedHidden(pair.value)) throw pairError(name);
    }
    const excerpt = this.screen(id, await read({ path, from, maxLength: EXCERPT_CHARS }), { path, from });
    if (excerpt === undefined) throw new RouteError(404, `There is no ${quoted([id, ...path].join(" "))}`);
    return excerpt;
  }

  /** Removes what is hidden from a piece. */
  screen(id: string, piece: Piece, { path, from }: PieceStart = { path: [], from: 0 }): Excerpt | undefined {
    const { value, omitted, types } = piece;
    if (!this.isOn || value === undefined) return undefined;
    if (!this.hidesAny) return { id, value, omitted, ...types && { types } };
    const cuts = new Map(omitted.map((cut) => [JSON.stringify(cut.path), cut]));
    const kept: Piece["omitted"][number][] = [];
    // The path of a type would give away the names of the fields in a hidden value.
    const shownPaths = new Set<string>();
    const copy = (value: unknown, path: readonly string[], first = 0): unknown => {
      const pathText = JSON.stringify(path);
      shownPaths.add(pathText);
      const cut = cuts.get(pathText);
      if (cut !== undefined) kept.push(cut);
      if (typeof value !== "object" || value === null) return value;
      if (!Array.isArray(value)) {
        // In an object like `{ name: "password", value }`, the name decides whether the value is hidden. If the excerpt
        // may lack that name, or a part of it, the value is hidden to be safe.
        const hidesValue = this.#isNamedHidden(value) || first > 0 || cut !== undefined ||
          Object.keys(value).some((name) => PAIR_NAME.test(name) && cuts.has(JSON.stringify([...path, name])));
        const isHidden = (name: string) => this.hides(name) || (hidesValue && PAIR_VALUE.test(name));
        return Object.fromEntries(
          Object.entries(value).map(([name, part]) => [name, isHidden(name) ? HIDDEN : copy(part, [...path, name])]),
        );
      }
      // Maps and HTTP headers are lists of pairs. A name that was cut short may be a hidden one.
      const isHiddenPair = value.length === 2 && typeof value[0] === "string" &&
        (this.hides(value[0]) || cuts.has(JSON.stringify([...path, "0"])));
      return value.map((item, i) => isHiddenPair && i === 1 ? HIDDEN : copy(item, [...path, `${first + i}`]));
    };
    const shown = copy(value, path, from);
    const shownTypes = types?.filter(({ path }) => shownPaths.has(JSON.stringify(path))) ?? [];
    return { id, value: shown, omitted: kept, ...shownTypes.length > 0 && { types: shownTypes } };
  }

  /** Whether this is an object like `{ name, value }` with a hidden name. */
  #isNamedHidden(pair: unknown): boolean {
    return Object.entries(pair ?? {}).some(([field, name]) => PAIR_NAME.test(field) && this.hides(name));
  }
}

function pairError(name: string): RouteError {
  return new RouteError(403, `Cannot show this ${quoted(name)}: it may belong to a field that the hide option names`);
}
