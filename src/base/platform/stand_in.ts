/**
 * Makes `instanceof` work for a deserialized object whose class is known only by its name.
 * @module
 */

import { warnOnce } from "../log.ts";
import { adoptable } from "./brand.ts";

/** The key under which a deserialized object keeps the names of its original class and superclasses. */
const CLASSES = Symbol.for("@cinema/cinema classes");

/** Minifiers give such short names to different classes in different builds, so they cannot identify a class. */
const MINIFIED_LENGTH_MAX = 2;

/**
 * Makes an instance of a branded class stand in for one of a subclass that this code cannot import, because only its
 * name was stored or sent. `classes` are the names of that class and of its parents. It gets the `prototype` of that
 * class if that is known, and otherwise one of its own. With `matchesByName`, it is also an instance of any other class
 * that has one of those names.
 */
export function standInFor(
  value: object,
  classes: readonly string[],
  prototype?: object,
  matchesByName: boolean = prototype === undefined,
): void {
  if (classes.length === 0 || adoptable.has(value)) return;
  const constructor = Object.defineProperty(function () {}, "name", { value: classes[0] });
  const members = { constructor: { value: constructor } };
  Object.setPrototypeOf(value, prototype ?? Object.create(Object.getPrototypeOf(value), members));
  Object.defineProperty(value, CLASSES, { value: classes });
  if (matchesByName) adoptable.set(value, adopt);
}

/** The names that were given to {@linkcode standInFor}. */
export function classesStoodInFor(value: object): readonly string[] | undefined {
  return Reflect.get(value, CLASSES);
}

/**
 * Matches a deserialized object with a class by name. On a match the object gets the class's prototype, because code
 * may call its methods after `instanceof` succeeds.
 */
function adopt(type: { readonly name: string; readonly prototype: object }, value: object): boolean {
  const classes = classesStoodInFor(value)!;
  if (!isMinified(type.name)) return classes.includes(type.name) && Reflect.setPrototypeOf(value, type.prototype);
  if (classes.some(isMinified)) {
    warnOnce(
      "minified-class",
      "Rejection",
      `instanceof cannot recognize the class of the rejection ${JSON.stringify(Reflect.get(value, "message"))}, ` +
        "because it comes from another process or another load of its module, and the name of the class is minified. " +
        "Call registerClass() for each subclass of Rejection",
    );
  }
  return false;
}

function isMinified(name: string): boolean {
  return name.length <= MINIFIED_LENGTH_MAX;
}
