/**
 * The part of a thrown error that can be stored or sent. An error is reported whatever it holds, and those of HTTP and
 * database clients hold sockets, functions and circular references.
 * @module
 */

import { typeOfValue } from "./classes.ts";
import { textOfValue } from "./encode.ts";
import { errorType, isError } from "./errors.ts";
import { asFields } from "./fallbacks.ts";

/** How many nested causes are followed. They may form a cycle. */
const CAUSES_MAX = 8;

/**
 * A copy of an error without the fields that cannot be carried, or that would take the text of its fields beyond about
 * `lengthMax` characters. Undefined for any other thrown value. Never throws.
 *
 * @param message Replaces its message.
 */
export function carriedError(thrown: unknown, lengthMax: number, message?: string): Error | undefined {
  let room = lengthMax;
  const takes = (name: string, value: unknown): boolean => {
    try {
      const length = name.length + (textOfValue(value, { fallback: asFields, lengthMax: room })?.length ?? 0);
      if (length > room) return false;
      room -= length;
      return true;
    } catch {
      // It cannot be carried.
      return false;
    }
  };
  const copyOf = (error: Error, depth: number): Error => {
    const type = typeOfValue(error)!;
    if (type.hasCodec && takes("", error)) return error;
    const plainType = type.hasCodec ? errorType("Error", Error.prototype) : type;
    const { name, message: own, cause, ...all } = plainType.encode(error as never) as Error;
    const text = depth === 0 && message !== undefined ? message : takes("message", own) ? own : "";
    const fields = Object.fromEntries(Object.entries(all).filter(([name, value]) => takes(name, value)));
    if (isError(cause) && depth < CAUSES_MAX) fields["cause"] = copyOf(cause, depth + 1) as never;
    else if (cause !== undefined && takes("cause", cause)) fields["cause"] = cause as never;
    delete fields["stack"];
    return plainType.decode({ name, message: text, ...fields } as never) as Error;
  };
  try {
    return isError(thrown) ? copyOf(thrown, 0) : undefined;
  } catch {
    // Anything may have been thrown, even an object that cannot be read.
    return undefined;
  }
}
