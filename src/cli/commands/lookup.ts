/**
 * Finds a kind, and says what to do if it is not there.
 * @module
 */

import { suggestion } from "../arguments.ts";
import type { KnownKind } from "../targets/target.ts";

/** Whether a kind is one of workflows or of actors. A misspelled kind is an error, and not an empty list. */
export function typeOfKind(kinds: readonly KnownKind[], kind: string): KnownKind["type"] {
  const found = kinds.find(({ name }) => name === kind);
  if (found !== undefined) return found.type;
  const advice = suggestion(kind, kinds.map(({ name }) => name)) || '. "cinema list" shows the kinds';
  throw new Error(`There is no kind ${JSON.stringify(kind)}${advice}`);
}
