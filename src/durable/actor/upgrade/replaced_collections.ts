/**
 * Holds an actor whose code would use an empty collection, while the data is stored under another name or in the state.
 * @module
 */

import { HeldBy } from "../../../keyed/errors.ts";
import type { StoredCollection } from "../../../store/rows.ts";
import { valueAt } from "../../../keyed/value/paths.ts";
import { partsOf } from "../../../keyed/value/storable.ts";
import type { HostedKind } from "../hosted_kind.ts";

/**
 * Checks the collections that have rows, and the loaded state, against the code.
 *
 * @throws {HeldBy} If an empty collection has replaced another collection, or a field of its name, that has data.
 */
export function checkReplacedCollections(
  { collections, codeVersions, initial }: HostedKind,
  stored: readonly StoredCollection[],
  state: object | undefined,
): void {
  const hasRows = (collection: unknown) => stored.some(({ name }) => name === collection);
  for (const { from: [from], to: [to] } of codeVersions.collectionRenames) {
    if (!hasRows(from) || hasRows(to)) continue;
    const text = `The code has dropped it, and has added "${to}". If that is a rename, pass "${from}" to ` +
      "new Collection() again; only the field can be renamed. If not, declare both collections for one release";
    throw new HeldBy(`its collection "${from}"`, new Error(text));
  }
  for (const name of collections) {
    if (state === undefined || !Object.hasOwn(state, name) || Object.hasOwn(initial.sample, name)) continue;
    const value = valueAt(state, [name]);
    const hasItems = typeof value === "object" && value !== null && partsOf(value).length > 0;
    if (!hasItems || hasRows(name) || !codeVersions.hasDeclared([name])) continue;
    const text = "The code has dropped it, and its items are not in the collection of that name. Keep the field in " +
      "the initial state, and move its items in a handler. To discard them, append a migration that deletes the field";
    throw new HeldBy(`its field ${name}`, new Error(text));
  }
}
