/**
 * Finds changes that would be lost in a restart: changes that bypass a state's events, changes to an object that is no
 * longer part of the state, and changes to an object that several states share.
 * @module
 */

import { hash } from "../../../base/data/rendezvous.ts";
import { SMALL_STATE_LENGTH } from "../../limits.ts";
import { differences, type Path, pathText } from "../../../keyed/value/paths.ts";
import {
  copyOf,
  decode,
  type Fields,
  isFields,
  partsOf,
  textIfStorable,
  uncheckedText,
} from "../../../keyed/value/storable.ts";
import { applyEvent, type PersistedEvent } from "../durable_actor.ts";
import { AUDIT_BUFFER_LENGTH_MAX } from "../limits.ts";
import type { InitialState } from "./initial_state.ts";
import { type EncodedState, textOfState } from "./state_codec.ts";

/** Checks that an earlier state of an actor, with the events since then replayed, gives the state in memory. */
export class EventAudit {
  readonly #baseState: EncodedState;
  /** The result of replaying earlier events, set once they became too large to buffer. */
  #replayed: object | undefined;
  #events: PersistedEvent[];
  #length = 0;

  constructor(from: EncodedState, events: readonly PersistedEvent[] = []) {
    this.#baseState = from;
    this.#events = [...events];
  }

  /** Adds the events of a turn. */
  add(events: readonly PersistedEvent[], initial: InitialState): void {
    // Copying saves memory: many actors get no further events, and a first `push` allocates 17 elements.
    if (this.#events.length === 0) this.#events = [...events];
    else for (const event of events) this.#events.push(event);
    for (const { text } of events) this.#length += text.length;
    if (this.#length < Math.max(AUDIT_BUFFER_LENGTH_MAX, this.#baseState.text.length)) return;
    this.#replayed = this.#replay(this.#replayed ?? initial.decode(this.#baseState));
    this.#events = [];
    this.#length = 0;
  }

  /** Returns a copy of the audit with `events` appended; undefined if the earlier events are no longer buffered. */
  with(events: readonly PersistedEvent[]): EventAudit | undefined {
    return this.#replayed === undefined ? new EventAudit(this.#baseState, [...this.#events, ...events]) : undefined;
  }

  #replay(state: object): object {
    for (const { name, text } of this.#events) applyEvent(state, name, decode(text));
    return state;
  }

  /** Throws unless replaying the events gives the state with this text. */
  check(text: string, initial: InitialState): void {
    let expected = this.#baseState.text;
    if (this.#replayed !== undefined) {
      expected = textOfState(this.#replay(this.#replayed));
      this.#events = [];
    } else if (this.#events.length > 0) expected = textOfState(this.#replay(initial.decode(this.#baseState)));
    if (expected === text) return;
    for (const path of differences(decode(expected), decode(text))) {
      throw new TypeError(
        `Cannot store the state: ${pathText(path)} differs from a replay of its events. Only the method of an ` +
          "event may change it, and that must take times and random values from the event",
      );
    }
  }
}

/** The top-level objects of the state when an actor started. The actor's instance fields may still refer to them. */
export class StartupObjects {
  /** The objects by field name. `content` records an object's contents when it was first found detached. */
  readonly #objectsByField: Map<string, { readonly part: object; content?: readonly unknown[] }> = new Map();

  /** `seen` is the state that the actor read at startup, and `state` is its current state. */
  constructor(seen: object, state: object) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(seen))) {
      if (typeof value === "object" && value !== null) this.#objectsByField.set(name, { part: value });
    }
    this.check(state);
  }

  /** Throws if a tracked object was modified after it was detached from the state. */
  check(state: object): void {
    for (const [name, seen] of this.#objectsByField) {
      if (Reflect.get(state, name) === seen.part) continue;
      const content = shallowContentOf(seen.part);
      const before = seen.content ??= content;
      if (before.length === content.length && before.every((value, at) => Object.is(value, content[at]))) continue;
      if (contains(state, seen.part, new Set())) this.#objectsByField.delete(name);
      else {
        throw new TypeError(
          `Cannot store a change of ${name}: a field of the actor still refers to an earlier state. ` +
            `Use this.state.${name} in each handler`,
        );
      }
    }
  }
}

/** An object's shallow contents. A registered class may return new parts each time, so its encoding is used. */
function shallowContentOf(part: object): readonly unknown[] {
  if (isFields(part) || Array.isArray(part)) return Object.entries(part).flat();
  return part instanceof Map || part instanceof Set ? partsOf(part) : [uncheckedText(part)];
}

/**
 * The objects seen in any state, except those inside arrays. Each has the hash of its content when it was first seen,
 * and the state that owns it. `state` is undefined once a second state has had the same object.
 */
const stateObjectOwners: WeakMap<object, { state: object | undefined; readonly hash: number }> = new WeakMap();

/**
 * Replaces each object that a state shares with another state, such as a constant, by a copy. It checks the top-level
 * fields, and descends only into objects that it has not seen before.
 *
 * @throws {TypeError} If such an object has changed since, so that one actor would get the data of another.
 */
export function copySharedObjects(state: object, parent: object = state, path: Path = []): void {
  // This runs in every turn, and in a for-in loop V8 reads fields by index.
  for (const name in parent) {
    if (!Object.prototype.hasOwnProperty.call(parent, name)) continue;
    const part = (parent as Fields)[name];
    if (typeof part !== "object" || part === null) continue;
    const known = stateObjectOwners.get(part);
    if (known?.state === state || Object.getOwnPropertyDescriptor(parent, name)?.value !== part) continue;
    const text = textIfStorable(part);
    if (text === undefined) continue;
    const content = hash(text);
    if (known === undefined) {
      stateObjectOwners.set(part, { state, hash: content });
      if (isFields(part)) copySharedObjects(state, part, [...path, name]);
    } else if (known.hash === content) {
      known.state = undefined;
      Reflect.set(parent, name, copyOf(part));
    } else {
      throw new TypeError(
        `Cannot store the state: ${pathText([...path, name])} is an object that actors share and have changed; ` +
          "assign a copy, such as structuredClone(value)",
      );
    }
  }
}

/**
 * The objects that were stored in a row, and are not part of the state. Each has the actor instance that stored it
 * first, and the hash of its content at that time.
 */
const rowObjectOwners: WeakMap<object, { readonly instance: object; readonly hash: number }> = new WeakMap();

/**
 * Throws if the value of a row has an object that has changed since another instance stored it, such as a constant.
 * Such an object would leak data between rows, and from a discarded handler call into its rerun.
 */
export function checkUnshared(part: unknown, instance: object, state: object, row: () => string): void {
  if (typeof part !== "object" || part === null) return;
  const text = textIfStorable(part);
  if (text === undefined || text.length > SMALL_STATE_LENGTH) return;
  if (contains(state, part, new Set())) return void rowObjectOwners.delete(part);
  const known = rowObjectOwners.get(part);
  if (known === undefined) rowObjectOwners.set(part, { instance, hash: hash(text) });
  else if (known.instance !== instance && known.hash !== hash(text)) {
    throw new TypeError(
      `Cannot store ${row()}: it has an object that lives outside the actor and has changed, such as a part of a ` +
        "constant; set a copy, such as structuredClone(value)",
    );
  }
  if (isFields(part)) { for (const value of Object.values(part)) checkUnshared(value, instance, state, row); }
}

function contains(parent: object, part: object, seen: Set<object>): boolean {
  if (seen.has(parent)) return false;
  seen.add(parent);
  return partsOf(parent).some((value) =>
    value === part || (typeof value === "object" && value !== null && contains(value, part, seen))
  );
}
