/**
 * Gives a true answer to a repair of workflows that is repeated at another replica. The store keeps the repeat from
 * changing a workflow again. But the repeat must also count the workflows that the first attempt has changed, although
 * they may no longer match.
 * @module
 */

import { Rejection } from "../../../mod.ts";
import { ignore } from "../../actor/spi.ts";
import type { ReachedKind } from "./inventory.ts";
import { RouteError } from "./query.ts";

/** The characters of the keys that a bulk repair stores. A longer list is cut, and a repeat lists the rest again. */
const STORED_KEYS_LENGTH_MAX = 1024 * 1024;

/** The workflows that the first attempt of a bulk repair has found. */
interface StoredKeys {
  readonly total: number;
  readonly keys: readonly string[];
}

/** Calls `change`. If that does not apply to the workflow, returns whether an earlier attempt has changed it. */
export async function changeOnce(kind: ReachedKind, key: string, change: () => Promise<boolean>): Promise<boolean> {
  const hasChanged = async (): Promise<boolean> => await kind.view.request?.hasChanged(kind.name, key) ?? false;
  try {
    if (await change()) return true;
  } catch (error) {
    if ((error instanceof RouteError || error instanceof Rejection) && await hasChanged()) return true;
    throw error;
  }
  return await hasChanged();
}

/**
 * Returns the keys that a bulk repair is to change: those of its first attempt. `matching` are the keys that match now.
 * `confirm` is called only in the first attempt, and throws if the repair must not begin.
 */
export async function keysOfFirstAttempt(
  { name, view: { request } }: ReachedKind,
  matching: readonly string[],
  confirm: () => void,
): Promise<readonly string[]> {
  const failed = ignore("The repair goes on, and still changes each workflow once");
  // This is read after the list, so it finds every attempt whose changes the list shows.
  let first = await request?.recall<StoredKeys>(name).catch(failed);
  if (!first) {
    confirm();
    if (matching.length > 0) first = await request?.remember(name, storedKeysOf(matching)).catch(failed);
  }
  return first ? [...new Set([...first.keys, ...matching])].slice(0, first.total) : matching;
}

function storedKeysOf(keys: readonly string[]): StoredKeys {
  let length = 0;
  const kept = keys.filter((key) => {
    length += key.length + 3;
    return length <= STORED_KEYS_LENGTH_MAX;
  });
  return { total: keys.length, keys: kept };
}
