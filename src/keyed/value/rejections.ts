/**
 * Preserves user-defined subclasses of `Rejection` when they are stored or sent to another node.
 * @module
 */

import { Rejection } from "../../values/rejection.ts";
import { classesStoodInFor, standInFor } from "../../base/platform/stand_in.ts";
import { registeredName, registeredPrototype, typeOfValue } from "../../values/classes.ts";
import { asJson } from "../../values/fallbacks.ts";
import { trimmingRequests } from "../../values/trimmed_errors.ts";
import { setField } from "./paths.ts";
import { decode, encode, type Fields, withoutState } from "./storable.ts";

/** What a subclass adds to the message and the detail of a rejection. */
export interface ClassOfRejection {
  /** The class names from the rejection's own class up to, but excluding, `Rejection`. */
  readonly classes: readonly string[];
  /** The rejection's own fields, including `name`. */
  readonly fields: Fields;
  /** The name under which the subclass was registered with `registerClass`, if it was. */
  readonly registered?: string | undefined;
  /** The rejection itself, if its class is registered with `encode` and `decode`. */
  readonly whole?: Rejection<unknown> | undefined;
}

/** The prototypes of the `Rejection` subclasses seen so far, by class names. Undefined if the names are ambiguous. */
const prototypesByClassNames: Map<string, object | undefined> = new Map();

/** The prototypes seen since `Entities` was last opened. Hot reload may have replaced the others. */
const currentPrototypes: Set<object | undefined> = new Set();

/** Describes the subclass of a rejection as storable data; undefined for a plain `Rejection`. */
export function classOfRejection(error: Rejection<unknown>): ClassOfRejection | undefined {
  const classes = classesStoodInFor(error) ?? rememberClassOf(error);
  const { detail: _, ...fields } = fieldsOf(error);
  const isPlain = classes.length === 0 && error.name === "Rejection" && Object.keys(fields).length === 1;
  const registered = registeredName(Object.getPrototypeOf(error));
  if (registered === undefined) return isPlain ? undefined : { classes, fields };
  return { classes, fields, registered, whole: typeOfValue(error)!.hasCodec && error };
}

/**
 * Rebuilds a rejection, with its subclass if this process has registered or seen it. A hot reload may have replaced a
 * subclass that is not registered, and was last seen before `Entities` was opened. In that case, and for an unknown
 * subclass, `instanceof` matches by class name.
 */
export function restoreRejection(message: string, detail: unknown, of?: ClassOfRejection): Rejection<unknown> {
  if (of?.whole !== undefined) return of.whole;
  const error = new Rejection<unknown>(message, detail);
  if (of === undefined) return error;
  for (const [name, value] of Object.entries(of.fields)) setField(error, name, value);
  const prototype = prototypeOf(of);
  const isCurrentClass = prototype !== undefined &&
    (currentPrototypes.has(prototype) || prototype === registeredPrototype(of.registered ?? ""));
  standInFor(error, of.classes, prototype, !isCurrentClass);
  return error;
}

/** Makes `instanceof` match by class name, for a rejection from another load of the modules, as in hot reload. */
export function matchByName(error: Rejection<unknown>): void {
  const classes = classesStoodInFor(error) ?? subclassesOf(error).map(({ constructor }) => constructor.name);
  if (Object.isExtensible(error)) standInFor(error, classes);
}

/** Forgets the subclasses that have been seen, because a reload brings new classes of the same names. */
export function forgetSubclasses(): void {
  prototypesByClassNames.clear();
  currentPrototypes.clear();
}

/** Records that a reload may have replaced the subclasses seen so far with new ones of the same names. */
export function markSubclassesStale(): void {
  currentPrototypes.clear();
}

/** Whether {@linkcode restoreRejection} has the class itself, and not only its name. */
export function isKnownClass(of: ClassOfRejection): boolean {
  return of.classes.length === 0 || prototypeOf(of) !== undefined;
}

function prototypeOf({ classes, registered }: ClassOfRejection): object | undefined {
  return registeredPrototype(registered ?? "") ?? prototypesByClassNames.get(classes.join());
}

/**
 * Replaces the detail and the other fields of a rejection by copies, because they may be parts of `state`. Copying must
 * not turn a rejection into a failure, so an object of a class that is not registered is copied as JSON would write it.
 *
 * @throws {TypeError | RangeError} If they are too large, or circular outside an error.
 */
export function detachRejection(error: Rejection<unknown>, state: object): void {
  if (classesStoodInFor(error) === undefined) rememberClassOf(error);
  const what = `the rejection "${error.message}"`;
  const copies = decode<Fields>(encode(withoutState(fieldsOf(error), state), what, trimmingRequests(asJson)));
  for (const [name, value] of Object.entries(copies)) setField(error, name, value);
}

/** The names of the getters and methods that an error's subclasses add to `Rejection`. */
export function membersOf(error: Rejection<unknown>): string[] {
  const names = subclassesOf(error).flatMap((prototype) => Object.getOwnPropertyNames(prototype));
  return [...new Set(names)].filter((name) => !(name in Rejection.prototype));
}

/** Remembers a rejection's prototype for `restoreRejection`, and returns the names of its subclass chain. */
function rememberClassOf(error: Rejection<unknown>): string[] {
  const chain = subclassesOf(error);
  const classes = chain.map(({ constructor }) => constructor.name);
  const key = classes.join();
  prototypesByClassNames.set(
    key,
    !prototypesByClassNames.has(key) || prototypesByClassNames.get(key) === chain[0] ? chain[0] : undefined,
  );
  currentPrototypes.add(prototypesByClassNames.get(key));
  return classes;
}

/** The prototype chain of a rejection, up to but excluding `Rejection.prototype`. */
function subclassesOf(error: Rejection<unknown>): object[] {
  const chain: object[] = [];
  let at: object = Object.getPrototypeOf(error);
  for (; Object.getPrototypeOf(at) instanceof Rejection; at = Object.getPrototypeOf(at)) {
    chain.push(at);
  }
  return chain;
}

function fieldsOf(error: Rejection<unknown>): Fields {
  const { cause: _cause, message: _message, stack: _stack, ...fields } = { ...error };
  return fields;
}
