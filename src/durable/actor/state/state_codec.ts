/**
 * Encodes an actor's state for storage, and decodes it.
 * @module
 */

import { addNew } from "../../../base/data/add_new.ts";
import { checkArray } from "../../../values/array_fields.ts";
import { MAP } from "../../../values/built_ins.ts";
import { hasOwnType, typeOfValue } from "../../../values/classes.ts";
import { treeOfText, valueOfTree } from "../../../values/decode.ts";
import { type EncodeOptions, textOfValue, TreeWriter } from "../../../values/encode.ts";
import { isError } from "../../../values/errors.ts";
import { asJson } from "../../../values/fallbacks.ts";
import { isForeign, LEVELS_MAX } from "../../../values/json_loss.ts";
import { VALUE_LENGTH_MAX } from "../../../keyed/limits.ts";
import { warnOfGetter, warnOfLostFields } from "../../../store/value/lost_fields.ts";
import { type Path, pathText, setAt, setField, valueAt } from "../../../keyed/value/paths.ts";
import { checkLength, type Fields, hasTags, isFields, lossError, storeError } from "../../../keyed/value/storable.ts";
import type { StateObjects } from "./added_parts.ts";
import type { Outline } from "./outline.ts";

/** How the objects of a state are linked, beyond what its JSON shows. */
export interface ObjectLinks {
  /** Pairs of paths that refer to the same object. */
  same?: [first: Path, other: Path][] | undefined;
  /** The paths of objects without a prototype. */
  bare?: Path[] | undefined;
}

/** An encoded state. The paths in `links` refer to the JSON, so they include the wrappers of type tags. */
export interface EncodedState {
  readonly text: string;
  readonly links: ObjectLinks | undefined;
  /** The objects of the state that were searched for getters, if they are known. */
  parts?: StateObjects | undefined;
  /** How many turns in a row have left this large state as it was. */
  reads?: number;
  /** Built on the second consecutive read-only turn. The reference is weak, so idle actors do not retain it. */
  outline?: WeakRef<Outline> | undefined;
}

/** The maximum length of an array whose keys are enumerated to find named fields. */
const ENUMERATED_ARRAY_LENGTH_MAX = 32;

/** How warnings name a state. */
const STATE_DESCRIPTION = "the state of a durable actor";

/** The getters of initial states. Every state of their kind gets them back when it is loaded. */
const initialGetters: WeakSet<object> = new WeakSet();
let hasInitialGetters = false;

/**
 * Encodes a state, and drops from it what JSON drops: `undefined` fields and the sign of -0. A getter that did not come
 * with the initial state becomes a field with its current value. `json` is its `jsonOfState`, if that is known.
 *
 * @throws {TypeError} If a value would be lost.
 * @throws {RangeError} If the state is too large.
 */
export function encodeState(state: object, what: string, json?: string): EncodedState {
  return new StateScanner(what, "freeze").encode(state, json);
}

/** Encodes a state with events. Returns undefined if the text would lose data that only a replay can restore. */
export function encodeSnapshot(state: object): EncodedState | undefined {
  try {
    return new StateScanner("a snapshot", "refuse").encode(state);
  } catch {
    return undefined;
  }
}

/** Warns of the getters and symbols that a state loses when it is stored. */
export function warnOfLosses(state: object): void {
  warnOfLostFields(state, () => STATE_DESCRIPTION, isInitialGetter);
}

/** Registers a getter of an initial state, whose value is then not stored. */
export function addInitialGetter(getter: object): void {
  initialGetters.add(getter);
  hasInitialGetters = true;
}

/** Whether a field is a getter that came with an initial state. */
export function isInitialGetter(parent: object, name: string): boolean {
  return initialGetters.has(Object.getOwnPropertyDescriptor(parent, name)!.get!);
}

/**
 * Encodes a state with the full codec, which validates it and finds shared references. `trees` receives the state's
 * objects.
 */
export function encodeWithFullCodec(
  state: object,
  what: string,
  trees: Map<object, unknown> = new Map(),
): { readonly encoded: EncodedState; readonly hasOddParts: boolean } {
  const fields = { ...state };
  const writer = new TreeWriter({ lengthMax: VALUE_LENGTH_MAX, isComputed: getterPredicateFor(state, fields) }, trees);
  try {
    const tree = writer.tree(fields) as object;
    const text = writer.text(fields, tree)!;
    checkLength(text, what);
    return { encoded: { text, links: writer.hasLinks ? linksIn(tree) : undefined }, hasOddParts: writer.hasOddParts };
  } catch (error) {
    throw storeError(error, what);
  }
}

/**
 * Returns the test with which the codec skips the getters of initial states. `fields` is the shallow copy of `state`
 * that is encoded. The copy has no getters, so they are looked up on `state`.
 */
function getterPredicateFor(state: object, fields: object): EncodeOptions["isComputed"] {
  if (!hasInitialGetters) return undefined;
  return (parent, name) => isInitialGetter(parent === fields ? state : parent, name);
}

/** The text of a state, even if it cannot be stored. Throws only for a circular reference. */
export function textOfState(state: object): string {
  const fields = { ...state };
  try {
    return textOfValue(fields, { fallback: asJson, isComputed: getterPredicateFor(state, fields) })!;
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
    // The caller falls back to the full codec, which encodes the value or reports the offending path.
    return undefined;
  }
}

/** The fields of an encoded state. */
export function decodeFields(text: string, { same, bare }: ObjectLinks = {}): Fields {
  const fields = treeOfText(text) as Fields;
  for (const path of bare ?? []) {
    const object = valueAt(fields, path);
    if (isFields(object)) Object.setPrototypeOf(object, null);
  }
  for (const [first, other] of same ?? []) setAt(fields, other, valueAt(fields, first));
  return hasTags(text) ? valueOfTree(fields, same && new Map()) as Fields : fields;
}

/** The error for a state that is nested too deeply at `path`. */
export function tooDeepError(what: string, path: Path): TypeError {
  return lossError(what, `${pathText(path.slice(0, 5))} is circular or ${LEVELS_MAX} levels deep`);
}

/**
 * Returns a non-index key of an array, which JSON would lose, if that key must fail the turn. In a short array, any
 * such key does. In a long array only the key -1 does, which comes from assigning to the result of a failed `indexOf`.
 * Other keys of long arrays cause only a warning, because existing programs may have them.
 */
export function nonIndexKeyOf(array: readonly unknown[]): string | undefined {
  const isLong = array.length > ENUMERATED_ARRAY_LENGTH_MAX;
  const key = isLong ? ((-1) in array ? "-1" : undefined) : Object.keys(array)[array.length];
  // A regular expression match has named fields such as `index`, but only its items matter.
  const isRefused = key !== undefined && (key !== "index" || !("input" in array));
  if (!isRefused && (isLong || key !== undefined)) checkArray(array);
  return isRefused ? key : undefined;
}

/** Normalizes a state and finds its shared references. Falls back to the full codec for non-JSON values. */
class StateScanner {
  /** The total length of the strings, to refuse a huge state before it is encoded. */
  length = 0;
  readonly #what: string;
  readonly #getterPolicy: "freeze" | "refuse";
  readonly #path: (string | number)[] = [];
  #links: ObjectLinks | undefined;
  #hasSharedObjects = false;
  #isPlain = true;
  /** Whether the walk has skipped objects: the keys of a map, or the contents of an error or a registered object. */
  #hasSkippedObjects = false;
  #seen: Set<object> | undefined;

  constructor(what: string, getters: "freeze" | "refuse") {
    this.#what = what;
    this.#getterPolicy = getters;
  }

  encode(state: object, knownText?: string): EncodedState {
    this.fields(state as Fields);
    if (knownText === undefined) checkLength(this, this.#what);
    const text = this.#isPlain ? knownText ?? jsonOfState(state) : undefined;
    if (text === undefined) {
      const { encoded } = encodeWithFullCodec(state, this.#what);
      if (this.#hasSkippedObjects && this.#getterPolicy === "freeze") warnOfLosses(state);
      return encoded;
    }
    checkLength(text, this.#what);
    return { text, links: this.#hasSharedObjects ? linksIn(state) : this.#links };
  }

  fields(parent: Fields): void {
    for (const name of Object.keys(parent)) {
      const field = Object.getOwnPropertyDescriptor(parent, name)!;
      if (field.get !== undefined) {
        if (initialGetters.has(field.get)) continue;
        if (this.#getterPolicy === "refuse") {
          throw lossError(this.#what, `${pathText([...this.#path, name])} is a getter`);
        }
        warnOfGetter([...this.#path, name], field.get, STATE_DESCRIPTION);
        setField(parent, name, parent[name]);
      }
      const value: unknown = field.get === undefined ? field.value : parent[name];
      if (value === undefined) Reflect.deleteProperty(parent, name);
      else this.#visitValue(parent, name, value);
    }
    const [symbol] = Object.getOwnPropertySymbols(parent);
    if (symbol !== undefined) {
      throw lossError(this.#what, `${pathText(this.#path)}[${String(symbol)}] has a symbol as its name`);
    }
  }

  #visitValue(parent: object, name: string | number, value: unknown): void {
    if (typeof value === "string") this.length += value.length;
    else if (typeof value === "object") value === null || this.#visitObject(name, value);
    else if (Object.is(value, -0)) Reflect.set(parent, name, 0);
    else if (typeof value !== "boolean" && !Number.isFinite(value)) this.#isPlain = false;
  }

  #visitObject(name: string | number, value: object): void {
    const path = this.#path;
    const seen = this.#seen ??= new Set();
    if (!addNew(seen, value)) this.#hasSharedObjects = true;
    const prototype: unknown = Object.getPrototypeOf(value);
    const hasPlainPrototype = prototype === Object.prototype || prototype === Array.prototype || prototype === null;
    if (path.push(name) === LEVELS_MAX) throw tooDeepError(this.#what, path);
    if (prototype === null) ((this.#links ??= {}).bare ??= []).push([...path]);
    if (!hasPlainPrototype && !isForeign(prototype, Array.isArray(value) ? Array : Object)) this.#visitInstance(value);
    else if (!Array.isArray(value)) this.fields(value as Fields);
    else {
      for (let at = 0; at < value.length; at++) this.#visitValue(value, at, value[at]);
      const nonIndexKey = nonIndexKeyOf(value);
      if (nonIndexKey !== undefined) {
        throw lossError(this.#what, `${pathText([...path, nonIndexKey])} is a named field of an array`);
      }
    }
    path.pop();
  }

  #visitInstance(value: object): void {
    this.#isPlain = false;
    const type = typeOfValue(value);
    if (type === MAP) {
      this.#hasSkippedObjects ||= [...(value as Map<unknown, unknown>).keys()].some((key) => typeof key === "object");
    } else this.#hasSkippedObjects ||= type?.hasCodec === true || isError(value);
    if (value instanceof Map || value instanceof Set) {
      const parts = [...value.values()];
      for (const [at, part] of parts.entries()) this.#visitValue(parts, at, part);
    } else if (this.#getterPolicy === "refuse" && isError(value) && !hasOwnType(value)) {
      // Replaying the events restores the error's class, but a snapshot would lose it.
      throw lossError(this.#what, `${pathText(this.#path)} is an error of a class that is not registered`);
    }
  }
}

/**
 * Finds the paths of shared and prototype-free objects. This is a second traversal, because few states have shared
 * objects.
 */
function linksIn(state: object): ObjectLinks {
  const same: [Path, Path][] = [];
  const bare: Path[] = [];
  const firstPaths = new Map<object, Path>();
  const visit = (parent: object, parentPath: Path): void => {
    for (const name of Array.isArray(parent) ? parent.keys() : Object.keys(parent)) {
      const { value } = Object.getOwnPropertyDescriptor(parent, name)!;
      if (typeof value !== "object" || value === null) continue;
      const path = [...parentPath, name];
      const first = firstPaths.get(value);
      if (first !== undefined) same.push([first, path]);
      else {
        firstPaths.set(value, path);
        if (Object.getPrototypeOf(value) === null) bare.push(path);
        visit(value, path);
      }
    }
  };
  visit(state, []);
  return bare.length === 0 ? { same } : { same, bare };
}
