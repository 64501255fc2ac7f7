/**
 * A state that an actor has kept after an async handler threw a `Rejection`, because its fields refer to objects of it.
 * Work that the handler has left running may hold the same objects, and must not change them.
 * @module
 */

import { TurnScope } from "../common/turn_scope.ts";
import { isFields } from "../value/storable.ts";
import { objectsIn } from "./discarded_state.ts";

const ARRAY_CHANGES = ["copyWithin", "fill", "pop", "push", "reverse", "shift", "sort", "splice", "unshift"];
const KEYED_CHANGES = ["add", "clear", "delete", "set"];

/** Refuses the changes that code of a failed turn makes while a later async handler waits. */
export class StateGuard {
  readonly #actor: object;
  readonly #objects: ReadonlySet<object>;
  readonly #restorers: (() => void)[] = [];

  /** Finds the objects of the state. That must be done before anything else gives them accessors. */
  constructor(actor: object, state: object) {
    this.#actor = actor;
    this.#objects = objectsIn(state);
  }

  /** Guards their fields, the items of arrays, and the methods that change arrays, maps and sets. */
  begin(): void {
    for (const part of this.#objects) {
      if (part instanceof Map || part instanceof Set) this.#guardMethods(part, KEYED_CHANGES);
      else if (Array.isArray(part)) this.#guardMethods(part, ARRAY_CHANGES);
      if (Array.isArray(part) || isFields(part)) { for (const name of Object.keys(part)) this.#guardField(part, name); }
    }
  }

  /** Leaves the objects as they would be without the guard. */
  end(): void {
    for (const restore of this.#restorers.splice(0)) restore();
  }

  #check(): void {
    const ended = TurnScope.endedOf(this.#actor);
    if (ended === undefined || ended.hasSucceeded) return;
    ended.onLateUse?.();
    ended.admit("change the state", true);
  }

  #guardField(parent: object, name: string): void {
    const field = Object.getOwnPropertyDescriptor(parent, name)!;
    if (!field.writable && field.set === undefined) return;
    const get = field.get ?? ((): unknown => field.value);
    const set = (value: unknown): void => {
      this.#check();
      if (field.set === undefined) field.value = value;
      else field.set.call(parent, value);
    };
    if (!Reflect.defineProperty(parent, name, { get, set })) return;
    this.#restorers.push(() => {
      if (Object.getOwnPropertyDescriptor(parent, name)?.set === set) Reflect.defineProperty(parent, name, field);
    });
  }

  #guardMethods(parent: object, names: readonly string[]): void {
    for (const name of names.filter((name) => name in parent)) {
      const get = (): unknown => (this.#check(), Reflect.get(Object.getPrototypeOf(parent), name));
      Reflect.defineProperty(parent, name, { get, configurable: true });
      this.#restorers.push(() => Reflect.deleteProperty(parent, name));
    }
  }
}
