/**
 * Lets equal errors and stacks share their memory. When a service is down, every step of a wide fan-out has the same.
 * @module
 */

import { copyOf } from "../../../internal/data/short_text.ts";
import { SHARED_TEXTS_MAX } from "../../common/limits.ts";

/** The shared form of each recent text. */
const recent: Map<string, string> = new Map();

function remember(text: string, form: string): string {
  if (recent.size === SHARED_TEXTS_MAX) recent.clear();
  recent.set(text, form);
  return form;
}

/**
 * An equal string that is already in memory: `earlier` or a recent one. It does not retain a larger string that it was
 * sliced from.
 */
export function shared(text: string, earlier?: string): string {
  if (text === earlier) return earlier;
  const known = recent.get(text);
  if (known !== undefined) return known;
  const copy = copyOf(text);
  return remember(copy, copy);
}

/**
 * An equal stack. Its frames are shared even if its message differs, because a concatenated string refers to its parts.
 */
export function sharedStack(stack: string, error: string): string {
  return recent.get(stack) ?? remember(stack, sumOfParts(stack, error));
}

function sumOfParts(stack: string, error: string): string {
  const at = stack.indexOf(error);
  if (at >= 0) return shared(stack.slice(0, at)) + error + shared(stack.slice(at + error.length));
  const frames = Math.max(0, stack.indexOf("\n    at "));
  return shared(stack.slice(0, frames)) + shared(stack.slice(frames));
}
