/**
 * Writes the `tries` and the `log` of a history. In a large history it packs the records of failures, so that a failed
 * step takes the same small part of the heap whatever its errors say. To readers and to snapshots, a packed record
 * looks like any other.
 * @module
 */

import { PACKED_FAILURES_MIN } from "../../common/limits.ts";
import { decode, uncheckedText } from "../../value/storable.ts";
import type { Backoffs } from "./backoffs.ts";
import { type Chunk, Packer, type Place, unpack } from "./packer.ts";
import type { TaskLog } from "./task_log.ts";
import { stepOfKey, taskKey, type Tries } from "./tries.ts";

/** As much of a history as this module needs. */
interface TaskRecords {
  readonly entries: readonly unknown[];
  readonly open: readonly unknown[];
  tries: Record<string, Tries> | undefined;
  log: Record<string, TaskLog> | undefined;
  backoffs: Backoffs | undefined;
}

/** What a history knows of one step or undo. */
interface TaskRecord {
  readonly tries: Tries;
  readonly log: TaskLog | undefined;
}

/** What is packed: a record and, if that is the attempts of a task, its log. */
type Content = readonly [record: Record<string, unknown>, log?: TaskLog | undefined];

/** A plain object whose fields are getters that unpack it. */
class Packed {
  static readonly #getters: Map<string, PropertyDescriptor> = new Map();
  /** Readers usually ask one record for several fields in a row. */
  static #last: { readonly record: Packed; readonly content: Content } | undefined;

  readonly #chunk: Chunk;
  readonly #offset: number;

  constructor({ chunk, offset }: Place, record: object) {
    this.#chunk = chunk;
    this.#offset = offset;
    Object.setPrototypeOf(this, Object.prototype);
    for (const [name, value] of Object.entries(record)) {
      if (value !== undefined) Object.defineProperty(this, name, Packed.#getterOf(name));
    }
  }

  /** The log that is packed with these attempts, if there is one. */
  static logIn(tries: Tries | undefined): TaskLog | undefined {
    return Packed.is(tries) ? Packed.#contentOf(tries)[1] : undefined;
  }

  static is(record: object | undefined): record is Packed {
    return record !== undefined && #chunk in record;
  }

  static #contentOf(record: Packed): Content {
    if (Packed.#last?.record !== record) {
      const text = unpack({ chunk: record.#chunk, offset: record.#offset });
      Packed.#last = { record, content: decode<Content>(text) };
    }
    return Packed.#last.content;
  }

  static #getterOf(name: string): PropertyDescriptor {
    if (!Packed.#getters.has(name)) {
      Packed.#getters.set(name, {
        enumerable: true,
        get(this: Packed): unknown {
          return Packed.#contentOf(this)[0][name];
        },
      });
    }
    return Packed.#getters.get(name)!;
  }
}

/** Each `tries` and each `log` has its own packer: attempts are soon replaced, while logs are kept. */
const packers: WeakMap<object, Packer> = new WeakMap();

/** For each view that `withPacked` has made, the `tries` that it shows. */
const views: WeakMap<object, object> = new WeakMap();

function pack<T extends object>(holder: object, ...content: [record: T, log?: TaskLog]): T {
  if (!packers.has(holder)) packers.set(holder, new Packer());
  return new Packed(packers.get(holder)!.pack(uncheckedText(content)), content[0]) as T;
}

/** Sets the attempts and the log of a task. Its back-off must be set or removed first. */
export function setTries(history: TaskRecords, key: string, { tries, log }: TaskRecord): void {
  const all = history.tries ??= {};
  if (log === undefined || history.open.length < PACKED_FAILURES_MIN) {
    all[key] = tries;
    if (log !== undefined) setLog(history, key, log);
    return;
  }
  all[key] = pack(all, tries, log);
  history.log = withPacked(history.log ?? {}, all, LOGS);
  delete history.log[key];
  if (history.backoffs === undefined || !BACKOFFS.isIn(all, key)) return;
  history.backoffs = withPacked(history.backoffs, all, BACKOFFS);
  delete history.backoffs[key];
}

/** Sets the log of a task. */
export function setLog(history: TaskRecords, key: string, log: TaskLog): void {
  const all = history.log ??= {};
  const isToPack = history.entries.length >= PACKED_FAILURES_MIN && log.failures !== undefined && !Packed.is(log);
  all[key] = isToPack ? pack(all, log) : log;
}

/** Removes the attempts of a task, and keeps its log. Its back-off must be removed first. */
export function removeTries(history: TaskRecords, key: string): void {
  if (Packed.is(history.tries![key])) setLog(history, key, history.log![key]!);
  delete history.tries![key];
}

/** Something that a history keeps by task, and that a packed record of attempts has too. */
interface PackedPart<T> {
  /** Decides without unpacking. */
  isIn(all: Record<string, Tries>, key: string): boolean;
  of(tries: Tries): T | undefined;
}

const LOGS: PackedPart<TaskLog> = { isIn: () => true, of: (tries) => Packed.logIn(tries) };
const BACKOFFS: PackedPart<number> = {
  // The back-off of a step ends when its undo is attempted, and that of an undo is not kept.
  isIn: (all, key) => "retryAt" in all[key]! && all[taskKey(stepOfKey(key), true)] === undefined,
  of: ({ retryAt }) => retryAt,
};

/** A view of `own` that also has the values which are packed with `tries`, and so need no field and no object. */
function withPacked<T>(own: Record<string, T>, tries: Record<string, Tries>, part: PackedPart<T>): Record<string, T> {
  if (views.get(own) === tries) return own;
  const isPacked = (key: string) => Packed.is(tries[key]) && part.isIn(tries, key) && !(key in own);
  const valueOf = (key: string) => isPacked(key) ? part.of(tries[key]!) : own[key];
  // deno-lint-ignore cinema/plain-language -- Snapshots must find these fields, and 150,000 real ones take 12 MB.
  const view = new Proxy(own, {
    get: (_, key: string) => valueOf(key),
    set: (_, key, value) => Reflect.set(own, key, value),
    has: (_, key: string) => key in own || isPacked(key),
    ownKeys: () => Object.keys(own).concat(Object.keys(tries).filter(isPacked)),
    // `Object.keys` holds the descriptors of all fields at once, so they must not be unpacked yet.
    getOwnPropertyDescriptor: (_, key: string) =>
      isPacked(key)
        ? { get: () => valueOf(key), enumerable: true, configurable: true }
        : Reflect.getOwnPropertyDescriptor(own, key),
  });
  views.set(view, tries);
  return view;
}
