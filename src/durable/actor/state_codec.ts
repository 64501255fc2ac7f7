/**
 * A state as the text of a row, and back. The notes beside the text hold what JSON cannot say, so that a loaded state
 * behaves like the one that was stored.
 * @module
 */

import { LEVELS_MAX } from "../../json_loss.ts";
import { SMALL_STATE_LENGTH } from "../limits.ts";
import type { StateRow } from "../store/turn.ts";
import { type Path, pathText, setAt, setField, valueAt } from "./paths.ts";
import { checkLength, type Fields, isFields, lossError, lossIn, membersOf } from "./state.ts";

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

/** A state as JSON. */
export interface EncodedState {
  readonly text: string;
  readonly links: Links | undefined;
}

/** The getters of initial states. Every state of their kind gets them back when it is loaded. */
const initialGetters: WeakSet<object> = new WeakSet();

const getterOf = Reflect.get(Object.prototype, "__lookupGetter__") as (
  this: object,
  name: string,
) => object | undefined;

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

/** Encodes a state that its events can restore; undefined if only they can, because JSON would lose a part of it. */
export function encodeSnapshot(state: object): EncodedState | undefined {
  try {
    return new Scan("a snapshot", "refuse").encode(state);
  } catch {
    return undefined;
  }
}

/** Like {@linkcode encodeState}, but undefined if the state is the same as `before`. */
export function encodeChange(state: object, before: EncodedState): EncodedState | undefined {
  const text = textOfState(state);
  const isSameText = text === before.text;
  if (isSameText && text.length > SMALL_STATE_LENGTH) {
    // A large state is only read most of the time. A value that JSON has dropped leaves one of these marks.
    if ((!text.includes("{}") && !text.includes("null")) || lossIn({ ...state }) === undefined) return undefined;
  }
  const after = new Scan("the state", "freeze").encode(state, text);
  return isSameText && linksText(after) === linksText(before) ? undefined : after;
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

/** The JSON of a state, unchecked. A `toJSON()` of its class is for other readers, and need not keep all fields. */
export function textOfState(state: object): string {
  try {
    return JSON.stringify("toJSON" in state ? { ...state } : state);
  } catch (error) {
    // A bigint or a cycle. The scan says where.
    new Scan("the state", "freeze").fields(state as Fields);
    throw error;
  }
}

/** The fields of an encoded state. */
export function decodeFields(text: string, { same = [], bare = [] }: Links = {}): Fields {
  const fields = JSON.parse(text) as Fields;
  for (const path of bare) {
    const object = valueAt(fields, path);
    if (isFields(object)) Object.setPrototypeOf(object, null);
  }
  for (const [first, other] of same) setAt(fields, other, valueAt(fields, first));
  return fields;
}

/** The text for a row's `missing`. Code that knows only format 1 reads the paths, and skips the object after them. */
export function encodeNotes({ deleted, ...more }: Notes): string {
  const isPlain = Object.values(more).every((note) => note === undefined);
  return isPlain && deleted.length === 0 ? "" : JSON.stringify(isPlain ? deleted : [...deleted, more]);
}

/** The notes of a row. */
export function notesOf({ missing }: StateRow): Notes {
  const entries: unknown[] = missing === "" ? [] : JSON.parse(missing);
  return { ...entries.find(isFields), deleted: entries.filter(Array.isArray) };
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
  if (!isFields(initial) || !isRecord(initial)) {
    throw new TypeError("The initial state must be an object with fields, such as { items: [] }");
  }
  const path: (string | number)[] = [];
  const copyFields = (from: object, to: object, isInArray: boolean): object => {
    for (const name of Object.keys(from)) {
      const getter = isInArray ? undefined : getterOf.call(from, name);
      if (getter !== undefined) {
        initialGetters.add(getter);
        Object.defineProperty(to, name, { ...Object.getOwnPropertyDescriptor(from, name), configurable: true });
        continue;
      }
      const value = (from as Fields)[name];
      if (value === undefined) continue;
      if (name in to) setField(to, name, copy(value, name, isInArray));
      else (to as Fields)[name] = copy(value, name, isInArray);
    }
    return to;
  };
  const copy = (value: unknown, name: string | number, isInArray: boolean): unknown => {
    if (typeof value === "string" || typeof value === "boolean" || value === null) return value;
    if (Number.isFinite(value)) return (value as number) + 0;
    path.push(name);
    let made: unknown;
    if (path.length < LEVELS_MAX && Array.isArray(value)) made = Array.from(value, (item, at) => copy(item, at, true));
    else if (path.length < LEVELS_MAX && isFields(value) && isRecord(value) && membersOf(value).next().done) {
      made = copyFields(value, Object.getPrototypeOf(value) === null ? Object.create(null) : {}, isInArray);
    } else if (typeof value === "function" && path.length === 1) {
      throw new TypeError(
        `Cannot store the initial state: ${name} is a function; make it a method of the state's class`,
      );
    } else throw errorAt("the initial state", path, value);
    path.pop();
    return made;
  };
  return copyFields(initial, stateLike(initial, {}), false);
}

/** Whether an object is made of its fields, unlike a `Map`, a `Date` or a promise. */
function isRecord(value: object): boolean {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function errorAt(what: string, path: Path, value: unknown): TypeError {
  if (path.length < LEVELS_MAX) return lossError(what, pathText(path) + lossIn(value));
  return lossError(what, `${pathText(path.slice(0, 5))} is circular or ${LEVELS_MAX} levels deep`);
}

/** Walks a state once. The usual values take the short way; `lossIn` decides about all others. */
class Scan {
  /** The total length of the strings, to refuse a huge state before it is encoded. */
  length = 0;
  readonly #what: string;
  readonly #getters: "freeze" | "refuse";
  readonly #path: (string | number)[] = [];
  #links: Links | undefined;
  #hasSame = false;
  #seen: Set<object> | undefined;

  constructor(what: string, getters: "freeze" | "refuse") {
    this.#what = what;
    this.#getters = getters;
  }

  encode(state: object, knownText?: string): EncodedState {
    this.fields(state as Fields);
    if (knownText === undefined) checkLength(this, this.#what);
    const text = knownText ?? textOfState(state);
    checkLength(text, this.#what);
    return { text, links: this.#hasSame ? linksIn(state) : this.#links };
  }

  fields(parent: Fields): void {
    for (const name in parent) {
      if (!Object.prototype.hasOwnProperty.call(parent, name)) continue;
      const getter = getterOf.call(parent, name);
      if (getter !== undefined) {
        if (initialGetters.has(getter)) continue;
        if (this.#getters === "refuse") throw lossError(this.#what, `${pathText([...this.#path, name])} is a getter`);
        setField(parent, name, parent[name]);
      }
      const value = parent[name];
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
    else if (typeof value !== "boolean" && !Number.isFinite(value)) {
      throw errorAt(this.#what, [...this.#path, name], value);
    }
  }

  #object(name: string | number, value: object): void {
    const path = this.#path;
    const seen = this.#seen ??= new Set();
    if (seen.size === seen.add(value).size) this.#hasSame = true;
    const prototype: unknown = Object.getPrototypeOf(value);
    const isUsual = prototype === Object.prototype || prototype === Array.prototype || prototype === null;
    if (path.push(name) === LEVELS_MAX || (!isUsual && lossIn(value) !== undefined)) {
      throw errorAt(this.#what, path, value);
    }
    if (prototype === null) ((this.#links ??= {}).bare ??= []).push([...path]);
    if (!Array.isArray(value)) this.fields(value as Fields);
    else for (let at = 0; at < value.length; at++) this.#value(value, at, value[at]);
    path.pop();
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
