/**
 * A `Rejection` of a user's subclass, on its way through a store or to another node.
 * @module
 */

import { Rejection } from "../../errors.ts";
import { classesStoodInFor, standInFor } from "../../internal/brand.ts";
import { setField } from "./paths.ts";
import { copyForSender, type Fields } from "./storable.ts";

/** What a subclass adds to the message and the detail of a rejection. */
export interface ClassOfRejection {
  /** The names of its classes below `Rejection`, its own first. */
  readonly classes: readonly string[];
  /** Its `name`, and its other fields. */
  readonly fields: Fields;
}

/** Describes the subclass of a rejection as storable data; undefined for a plain `Rejection`. */
export function classOfRejection(error: Rejection<unknown>): ClassOfRejection | undefined {
  const classes = classesStoodInFor(error) ?? subclassesOf(error);
  const { detail: _, ...fields } = fieldsOf(error);
  const isPlain = classes.length === 0 && error.name === "Rejection" && Object.keys(fields).length === 1;
  return isPlain ? undefined : { classes, fields };
}

/** The rejection that was described. It is an `instanceof` each class that has one of the described names. */
export function restoreRejection(message: string, detail: unknown, of?: ClassOfRejection): Rejection<unknown> {
  const error = new Rejection<unknown>(message, detail);
  if (of === undefined) return error;
  for (const [name, value] of Object.entries(of.fields)) setField(error, name, value);
  standInFor(error, of.classes);
  return error;
}

/**
 * Replaces the detail and the other fields of a rejection by checked copies, because they may be parts of `state`.
 *
 * @throws {TypeError} If one of them cannot be stored.
 */
export function detachRejection(error: Rejection<unknown>, state: object): void {
  const copies = copyForSender(fieldsOf(error), `the rejection "${error.message}"`, state) as Fields;
  for (const [name, value] of Object.entries(copies)) setField(error, name, value);
}

function subclassesOf(error: Rejection<unknown>): string[] {
  const classes: string[] = [];
  let at: object = Object.getPrototypeOf(error);
  for (; Object.getPrototypeOf(at) instanceof Rejection; at = Object.getPrototypeOf(at)) {
    classes.push(at.constructor.name);
  }
  return classes;
}

function fieldsOf(error: Rejection<unknown>): Fields {
  const { cause: _cause, message: _message, stack: _stack, ...fields } = { ...error };
  return fields;
}
