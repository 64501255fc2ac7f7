/**
 * A state as the text of a row, and back. The notes beside the text hold what JSON cannot say, so that a loaded state
 * behaves like the one that was stored.
 * @module
 */

import { addNew } from "../../../internal/data/add_new.ts";
import { checkArray } from "../../../values/array_fields.ts";
import { MAP } from "../../../values/built_ins.ts";
import { hasOwnType, typeOfValue } from "../../../values/classes.ts";
import { treeOfText, valueOfTree } from "../../../values/decode.ts";
import { type EncodeOptions, textOfValue, Writer } from "../../../values/encode.ts";
import { isError } from "../../../values/errors.ts";
import { asJson } from "../../../values/fallbacks.ts";
import { isForeign, LEVELS_MAX } from "../../../values/json_loss.ts";
import { ValueError } from "../../../values/value_error.ts";
import { SCANNED_LENGTH_MAX, SMALL_STATE_LENGTH, VALUE_LENGTH_MAX } from "../../common/limits.ts";
import type { StateRow } from "../../store/turn.ts";
import { hasLostField, warnOfGetter, warnOfLostFields } from "../../value/lost_fields.ts";
import { type Path, pathText, setAt, setField, valueAt } from "../../value/paths.ts";
import { isKept } from "../../value/plain_copy.ts";
import {
  checkLength,
  decode,
  type Fields,
  hasTags,
  isFields,
  lossError,
  membersOf,
  storeError,
} from "../../value/storable.ts";
import { addedParts, hasSameParts, type Parts } from "./added_parts.ts";
import { fitsOutline, type Outline, outlineOf } from "./outline.ts";

/** How the objects of a state are linked, beyond what its JSON shows. */
export interface Links {
  /** Pairs of places that hold one and the same object. */
  same?: [first: Path, other: Path][] | undefined;
  /** Objects without a prototype. */
  bare?: Path[] | undefined;
}

/** What is stored beside a state, in its row's `missing`. */
export interface Notes extends Links {
  /** The fields of an initial state that this state has deleted, and that must not get their defaults again. */
  readonly deleted: readonly Path[];
  /** The id of the release whose defaults the state has; absent in rows of format 1. */
  readonly release?: string | undefined;
  /** Set if later events may add fields without a new snapshot. */
  readonly isLoose?: true | undefined;
  /** Set if no event led to this state, although its sequence number is not 0: the actor was deleted before. */
  readonly isOrigin?: true | undefined;
}

/** The text of a state. The paths of its links are those of the JSON, so they lead through tags. */
export interface EncodedState {
  readonly text: string;
  readonly links: Links | undefined;
  /** The objects of the state that were searched for getters, if they are known. */
  parts?: Parts | undefined;
  /** How many turns in a row have left this large state as it was. */
  reads?: number;
  /** Made at the second of them. It is weak, so that it takes no memory from an idle actor. */
  outline?: WeakRef<Outline> | undefined;
}

/** Items up to which all keys of an array are listed. */
const LISTED_ITEMS_MAX = 32;

/** How warnings name a state. */
const STATE = "the state of a durable actor";

/** The getters of initial states. Every state of their kind gets them back when it is loaded. */
const initialGetters: WeakSet<object> = new WeakSet();
let hasInitialGetters = false;

/**
 * Encodes a state, and drops from it what JSON drops: `undefined` fields and the sign of -0. A getter that did not come
 * with the initial state becomes a field with its current value.
 *
 * @throws {TypeError} If a value would be lost.
 * @throws {RangeError} If the state is too large.
 */
export function encodeState(state: object, what: string): EncodedState {
  return new Scan(what, "freeze").encode(state);
}

/** Encodes a state with events. Returns undefined if the text would lose data that only a replay can restore. */
export function encodeSnapshot(state: object): EncodedState | undefined {
  try {
    return new Scan("a snapshot", "refuse").encode(state);
  } catch {
    return undefined;
  }
}

/** Like {@linkcode encodeState}, but undefined if the state is the same as `before`. */
export function encodeChange(state: object, before: EncodedState): EncodedState | undefined {
  if (hasTags(before.text)) return changeOf(encodeTagged(state, before), before);
  if (before.text.length <= SMALL_STATE_LENGTH) return changeOfPlain(state, before);
  // A large state is only read most of the time.
  const outline = before.outline?.deref();
  if (outline !== undefined && fitsOutline(state, outline)) return undefined;
  const change = changeOfPlain(state, before);
  if (change !== undefined) return change;
  // An outline that did not match, as with a getter that returns a new object, is not rebuilt immediately.
  before.reads = outline === undefined ? (before.reads ?? 0) + 1 : 0;
  before.outline = before.reads > 1 ? new WeakRef(outlineOf(state)) : undefined;
  return undefined;
}

function changeOfPlain(state: object, before: EncodedState): EncodedState | undefined {
  const text = jsonOfState(state);
  if (text === undefined) return changeOf(encodeState(state, "the state"), before);
  const isSameText = text === before.text;
  const isLargeRead = isSameText && text.length > SMALL_STATE_LENGTH;
  if (isLargeRead && hasSameParts(state, before.parts ?? []) && !hasStrayKey(state)) return undefined;
  const parts: object[] = [];
  const needsScan = !isSameText && text.length <= SCANNED_LENGTH_MAX;
  if (!needsScan && isOrdinary(state as Fields, parts, 0) && searchAdded(state, before, parts)) {
    checkLength(text, "the state");
    if (!isSameText) return { text, links: undefined, parts };
    return changeOf({ text: before.text, links: undefined, parts }, before);
  }
  const after = new Scan("the state", "freeze").encode(state, text);
  // Comparing two texts of the same length is not free, and has been done.
  return !isSameText && after.text === text ? after : changeOf(after, before);
}

/** Returns `after` if it differs. Otherwise `before` stays in use, and takes over the parts, which may be new. */
function changeOf(after: EncodedState, before: EncodedState): EncodedState | undefined {
  if (after.text !== before.text || linksText(after) !== linksText(before)) return after;
  before.parts = after.parts;
  return undefined;
}

/** Encodes a state that had tags before. A large one is only scanned if that is needed. */
function encodeTagged(state: object, before: EncodedState): EncodedState {
  if (before.text.length > SCANNED_LENGTH_MAX && !hasStrayKey(state)) {
    const trees = new Map<object, unknown>();
    const { encoded, hasOddParts } = write(state, "the state", trees);
    const parts = [...trees.keys()];
    if (!hasOddParts && searchAdded(state, before, parts)) return { ...encoded, parts };
  }
  return encodeState(state, "the state");
}

/**
 * Warns of getters and symbols in the `parts` that a state has gained since `before`. Returns false if one of them is
 * in two places.
 */
function searchAdded(state: object, before: EncodedState, parts: readonly object[]): boolean {
  if (parts.length === 0) return true;
  const added = addedParts(before.parts ?? [], parts);
  if (added === undefined) return false;
  if (added.some((part) => hasLostField(part, isInitialGetter))) warnOfLostFields(state, () => STATE, isInitialGetter);
  return true;
}

function isInitialGetter(parent: object, name: string): boolean {
  return initialGetters.has(Object.getOwnPropertyDescriptor(parent, name)!.get!);
}

/** Encodes a state by the codec, which checks it and finds its links. `trees` receives its objects. */
function write(
  state: object,
  what: string,
  trees: Map<object, unknown> = new Map(),
): { readonly encoded: EncodedState; readonly hasOddParts: boolean } {
  const fields = { ...state };
  const writer = new Writer({ lengthMax: VALUE_LENGTH_MAX, isComputed: computedIn(state, fields) }, trees);
  try {
    const tree = writer.tree(fields) as object;
    const text = writer.text(fields, tree)!;
    checkLength(text, what);
    return { encoded: { text, links: writer.hasLinks ? linksIn(tree) : undefined }, hasOddParts: writer.hasOddParts };
  } catch (error) {
    throw storeError(error, what);
  }
}

/** Distinguishes the getters of initial states from fields. `fields` stands for `state` itself. */
function computedIn(state: object, fields: object): EncodeOptions["isComputed"] {
  if (!hasInitialGetters) return undefined;
  return (parent, name) => isInitialGetter(parent === fields ? state : parent, name);
}

/** Whether a state is the same as `before`. */
export function isUnchanged(state: object, before: EncodedState): boolean {
  try {
    return encodeChange(state, before) === undefined;
  } catch {
    return false;
  }
}

function linksText({ links }: EncodedState): string {
  return links?.same === undefined && links?.bare === undefined ? "" : JSON.stringify([links.same, links.bare]);
}

/** The text of a state, even if it cannot be stored. Throws only for a circular reference. */
export function textOfState(state: object): string {
  const fields = { ...state };
  try {
    return textOfValue(fields, { fallback: asJson, isComputed: computedIn(state, fields) })!;
  } catch (error) {
    throw storeError(error, "the state");
  }
}

/**
 * The text of a state if it needs no tags; undefined for a bigint or a circular reference. A `toJSON()` of its class is
 * for other readers, and need not keep all fields.
 */
export function jsonOfState(state: object): string | undefined {
  try {
    return JSON.stringify("toJSON" in state ? { ...state } : state);
  } catch {
    // The codec writes it, or says where the fault is.
    return undefined;
  }
}

/** The fields of an encoded state. */
export function decodeFields(text: string, { same, bare }: Links = {}): Fields {
  const fields = treeOfText(text) as Fields;
  for (const path of bare ?? []) {
    const object = valueAt(fields, path);
    if (isFields(object)) Object.setPrototypeOf(object, null);
  }
  for (const [first, other] of same ?? []) setAt(fields, other, valueAt(fields, first));
  return hasTags(text) ? valueOfTree(fields, same && new Map()) as Fields : fields;
}

/** The text for a row's `missing`. Code that knows only format 1 reads the paths, and skips the object after them. */
export function encodeNotes({ deleted, release, isLoose, isOrigin, same, bare }: Notes): string {
  if ((isLoose ?? isOrigin ?? same ?? bare) === undefined && deleted.length === 0) {
    // The usual case, in every turn.
    return release === undefined ? "" : `[{"release":"${release}"}]`;
  }
  return JSON.stringify([...deleted, { release, isLoose, isOrigin, same, bare }]);
}

/** Most rows have the same notes as the one before. */
let lastNotes: { readonly missing: string; readonly notes: Notes } = { missing: "", notes: { deleted: [] } };

/** The notes of a row. */
export function notesOf({ missing }: StateRow): Notes {
  if (missing === lastNotes.missing) return lastNotes.notes;
  const entries: unknown[] = missing === "" ? [] : JSON.parse(missing);
  return (lastNotes = { missing, notes: { ...entries.find(isFields), deleted: entries.filter(Array.isArray) } }).notes;
}

/** A state of the class of `like`, with the fields of `fields`. */
export function stateLike(like: object, fields: object): object {
  const prototype = Object.getPrototypeOf(like) as object | null;
  if (prototype === Object.prototype) return { ...fields };
  const state = Object.create(prototype) as Fields;
  for (const name of Object.keys(fields)) {
    const value = (fields as Fields)[name];
    if (!(name in state)) state[name] = value;
    else {
      const [, member] = membersOf(state).find(([member]) => member === name) ?? [];
      // A field that has become a getter of the class must not hide it.
      if (member?.get === undefined) setField(state, name, value);
      else member.set?.call(state, value);
    }
  }
  return state;
}

/**
 * A copy of the state that an actor is constructed with, which many actors may be given. Its getters stay getters.
 *
 * @throws {TypeError} If it has a value that cannot be stored.
 */
export function copyInitial(initial: object): object {
  if (typeof initial !== "object" || initial === null || !isRecord(initial)) {
    throw new TypeError("The initial state must be an object with fields, such as { items: [] }");
  }
  if (!isFields(initial)) {
    throw new TypeError("The class of a state must not be passed to registerClass(): its fields are stored one by one");
  }
  return copyFields(initial, stateLike(initial, {}), []);
}

/** `path` leads to `from`. Getters within arrays become values, because items change their places. */
function copyFields(from: Fields, to: object, path: (string | number)[]): object {
  for (const name of Object.keys(from)) {
    const field = Object.getOwnPropertyDescriptor(from, name)!;
    if (field.get !== undefined && path.every((step) => typeof step === "string")) {
      initialGetters.add(field.get);
      hasInitialGetters = true;
      Object.defineProperty(to, name, { ...field, configurable: true });
    } else if (from[name] !== undefined) {
      const copy = copyPart(from[name], name, path);
      if (name in to) setField(to, name, copy);
      else (to as Fields)[name] = copy;
    }
  }
  return to;
}

function copyPart(value: unknown, name: string | number, path: (string | number)[]): unknown {
  if (isKept(value) || value === null) return value;
  if (value === 0) return 0;
  if (typeof value === "function" && path.length === 0) {
    throw new TypeError(`Cannot store the initial state: ${name} is a function; make it a method of the state's class`);
  }
  if (path.push(name) === LEVELS_MAX) throw tooDeep("the initial state", path);
  let copy: unknown;
  if (Array.isArray(value)) copy = [...value].map((item, at) => copyPart(item, at, path));
  // An object of a class loses nothing if the class has only fields.
  else if (isFields(value) && (Object.getPrototypeOf(value) === Object.prototype || hasOnlyFields(value))) {
    copy = copyFields(value, Object.getPrototypeOf(value) === null ? Object.create(null) : {}, path);
  } else copy = copyByText(value, path);
  path.pop();
  return copy;
}

function copyByText(value: unknown, path: Path): unknown {
  try {
    return decode(textOfValue(value));
  } catch (error) {
    throw error instanceof ValueError ? lossError("the initial state", pathText(path) + error.loss) : error;
  }
}

function hasOnlyFields(value: object): boolean {
  return isRecord(value) && membersOf(value).next().done === true;
}

/** Whether an object is made of its fields, unlike a `Map`, a `Date` or a promise. */
function isRecord(value: object): boolean {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function tooDeep(what: string, path: Path): TypeError {
  return lossError(what, `${pathText(path.slice(0, 5))} is circular or ${LEVELS_MAX} levels deep`);
}

/**
 * Whether a state has only plain objects, arrays and values that JSON keeps, and so may need no {@linkcode Scan}. This
 * takes a third of the time, because it does not look for getters and symbols. It adds the objects to `parts`.
 */
function isOrdinary(parent: Fields, parts: object[], level: number): boolean {
  for (const name in parent) {
    if (!Object.prototype.hasOwnProperty.call(parent, name)) continue;
    const value = parent[name];
    if (typeof value === "object" ? !isOrdinaryObject(value, parts, level) : !isKept(value)) return false;
  }
  return true;
}

function isOrdinaryObject(value: object | null, parts: object[], level: number): boolean {
  if (value === null) return true;
  if (level === LEVELS_MAX) return false;
  parts.push(value);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return isOrdinary(value as Fields, parts, level + 1);
  if (prototype !== Array.prototype) return false;
  if (level > 0) checkArray(value as unknown[]);
  else if (strayKeyOf(value as unknown[]) !== undefined) return false;
  for (const item of value as unknown[]) {
    if (typeof item === "object" ? !isOrdinaryObject(item, parts, level + 1) : !isKept(item)) return false;
  }
  return true;
}

/**
 * A named field of an array that fails the turn: any of a short array, and -1, the result of a failed search, of a long
 * one. Released programs may have others, so those only cause a warning.
 */
function strayKeyOf(array: readonly unknown[]): string | undefined {
  const isLong = array.length > LISTED_ITEMS_MAX;
  const key = isLong ? ((-1) in array ? "-1" : undefined) : Object.keys(array)[array.length];
  // The result of a regular expression has such fields, but only its items matter.
  const isRefused = key !== undefined && (key !== "index" || !("input" in array));
  if (!isRefused && (isLong || key !== undefined)) checkArray(array);
  return isRefused ? key : undefined;
}

/** Whether an array at the top of a state has a named field that fails the turn. */
function hasStrayKey(state: object): boolean {
  return Object.values(state).some((part) => Array.isArray(part) && strayKeyOf(part) !== undefined);
}

/** Walks a state, tidies it and finds its links. If it has any but the usual values, the codec checks and writes it. */
class Scan {
  /** The total length of the strings, to refuse a huge state before it is encoded. */
  length = 0;
  readonly #what: string;
  readonly #getters: "freeze" | "refuse";
  readonly #path: (string | number)[] = [];
  #links: Links | undefined;
  #hasSame = false;
  #isPlain = true;
  /** Whether the walk has skipped objects: the keys of a map, or the contents of an error or a registered object. */
  #hasSkipped = false;
  #seen: Set<object> | undefined;

  constructor(what: string, getters: "freeze" | "refuse") {
    this.#what = what;
    this.#getters = getters;
  }

  encode(state: object, knownText?: string): EncodedState {
    this.fields(state as Fields);
    if (knownText === undefined) checkLength(this, this.#what);
    const text = this.#isPlain ? knownText ?? jsonOfState(state) : undefined;
    if (text === undefined) {
      const { encoded } = write(state, this.#what);
      if (this.#hasSkipped && this.#getters === "freeze") warnOfLostFields(state, () => STATE, isInitialGetter);
      return encoded;
    }
    checkLength(text, this.#what);
    return { text, links: this.#hasSame ? linksIn(state) : this.#links };
  }

  fields(parent: Fields): void {
    for (const name of Object.keys(parent)) {
      const field = Object.getOwnPropertyDescriptor(parent, name)!;
      if (field.get !== undefined) {
        if (initialGetters.has(field.get)) continue;
        if (this.#getters === "refuse") throw lossError(this.#what, `${pathText([...this.#path, name])} is a getter`);
        warnOfGetter([...this.#path, name], field.get, STATE);
        setField(parent, name, parent[name]);
      }
      const value: unknown = field.get === undefined ? field.value : parent[name];
      if (value === undefined) Reflect.deleteProperty(parent, name);
      else this.#value(parent, name, value);
    }
    const [symbol] = Object.getOwnPropertySymbols(parent);
    if (symbol !== undefined) {
      throw lossError(this.#what, `${pathText(this.#path)}[${String(symbol)}] has a symbol as its name`);
    }
  }

  #value(parent: object, name: string | number, value: unknown): void {
    if (typeof value === "string") this.length += value.length;
    else if (typeof value === "object") value === null || this.#object(name, value);
    else if (Object.is(value, -0)) Reflect.set(parent, name, 0);
    else if (typeof value !== "boolean" && !Number.isFinite(value)) this.#isPlain = false;
  }

  #object(name: string | number, value: object): void {
    const path = this.#path;
    const seen = this.#seen ??= new Set();
    if (!addNew(seen, value)) this.#hasSame = true;
    const prototype: unknown = Object.getPrototypeOf(value);
    const isUsual = prototype === Object.prototype || prototype === Array.prototype || prototype === null;
    if (path.push(name) === LEVELS_MAX) throw tooDeep(this.#what, path);
    if (prototype === null) ((this.#links ??= {}).bare ??= []).push([...path]);
    if (!isUsual && !isForeign(prototype, Array.isArray(value) ? Array : Object)) this.#instance(value);
    else if (!Array.isArray(value)) this.fields(value as Fields);
    else {
      for (let at = 0; at < value.length; at++) this.#value(value, at, value[at]);
      const stray = strayKeyOf(value);
      if (stray !== undefined) {
        throw lossError(this.#what, `${pathText([...path, stray])} is a named field of an array`);
      }
    }
    path.pop();
  }

  #instance(value: object): void {
    this.#isPlain = false;
    const type = typeOfValue(value);
    if (type === MAP) {
      this.#hasSkipped ||= [...(value as Map<unknown, unknown>).keys()].some((key) => typeof key === "object");
    } else this.#hasSkipped ||= type?.hasCodec === true || isError(value);
    if (value instanceof Map || value instanceof Set) {
      const parts = [...value.values()];
      for (const [at, part] of parts.entries()) this.#value(parts, at, part);
    } else if (this.#getters === "refuse" && isError(value) && !hasOwnType(value)) {
      // The events restore its class, and a snapshot would not.
      throw lossError(this.#what, `${pathText(this.#path)} is an error of a class that is not registered`);
    }
  }
}

/** Finds the paths in a second walk, because few states have an object in two places. */
function linksIn(state: object): Links {
  const same: [Path, Path][] = [];
  const bare: Path[] = [];
  const firstPlaces = new Map<object, Path>();
  const visit = (parent: object, parentPath: Path): void => {
    for (const name of Array.isArray(parent) ? parent.keys() : Object.keys(parent)) {
      const { value } = Object.getOwnPropertyDescriptor(parent, name)!;
      if (typeof value !== "object" || value === null) continue;
      const path = [...parentPath, name];
      const first = firstPlaces.get(value);
      if (first !== undefined) same.push([first, path]);
      else {
        firstPlaces.set(value, path);
        if (Object.getPrototypeOf(value) === null) bare.push(path);
        visit(value, path);
      }
    }
  };
  visit(state, []);
  return bare.length === 0 ? { same } : { same, bare };
}
