/**
 * Labels are the values that workflow code sets with `show` and `tag`. Labels are not commands: a replay is not checked
 * against them, and only their latest values are stored.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import { encode } from "../../keyed/value/storable.ts";
import { HeldError } from "../api/errors.ts";
import { SHOWN_LENGTH_MAX, TAG_NAME_LENGTH_MAX, TAG_VALUE_LENGTH_MAX, TAGS_MAX } from "../limits.ts";

/** The tags of a workflow, by name. */
export type Tags = Readonly<Record<string, string>>;

/** The values that a workflow has set with `show` (encoded) and `tag`. */
export interface Labels {
  readonly shown?: string | undefined;
  readonly tags?: Tags | undefined;
}

/** A patch to `Labels`. Absent fields are unchanged; an empty `shown` or an undefined tag removes the value. */
export interface LabelChanges {
  readonly shown?: string | undefined;
  readonly tags?: ReadonlyMap<string, string | undefined> | undefined;
}

/**
 * The changes for a call of `show`.
 *
 * @throws {TypeError | RangeError} If the value cannot be stored, or is too large.
 */
export function showChanges(value: unknown): LabelChanges {
  const shown = encode(value, "the argument of show()") ?? "";
  if (shown.length <= SHOWN_LENGTH_MAX) return { shown };
  throw new RangeError(`Cannot show ${shown.length} characters: the limit is ${SHOWN_LENGTH_MAX}`);
}

/**
 * The changes for a call of `tag`.
 *
 * @throws {TypeError | RangeError} If a name or a value is invalid.
 */
export function tagChanges(tags: Readonly<Record<string, string | undefined>>): LabelChanges {
  if (Object.prototype.toString.call(tags) !== "[object Object]") {
    throw new TypeError('Cannot tag the workflow: pass an object, as in tag({ customer: "ada" })');
  }
  const entries = Object.entries(tags);
  for (const [name, value] of entries) {
    if (name === "") throw new TypeError("Cannot use an empty name for a tag");
    checkText(name, "the name of a tag", TAG_NAME_LENGTH_MAX);
    if (value !== undefined) checkText(value, `the tag "${name}"`, TAG_VALUE_LENGTH_MAX);
  }
  return { tags: new Map(entries) };
}

/** Computes a workflow's initial tags with the `tags` option. Returns an error if that fails. */
export function initialTags(tagsOf: () => Readonly<Record<string, string | undefined>>): Tags | HeldError {
  try {
    const given = tagsOf();
    if (given instanceof Promise) given.catch(ignore("The promise itself is refused"));
    const labels = applyLabelChanges({}, tagChanges(given));
    return tagLimitError(labels) ?? labels?.tags ?? {};
  } catch (error) {
    return new HeldError("the tags function of its kind has failed", error);
  }
}

/** Throws unless `text` is a string that a database can index unchanged. */
function checkText(text: unknown, what: string, lengthMax: number): void {
  if (typeof text !== "string") {
    throw new TypeError(
      `Cannot use ${text === null ? "null" : `a value of type ${typeof text}`} as ${what}: pass a string`,
    );
  }
  if (text.length > lengthMax) {
    throw new RangeError(`Cannot use ${text.length} characters as ${what}: the limit is ${lengthMax}`);
  }
  if (text.includes("\0") || !text.isWellFormed()) {
    throw new TypeError(`Cannot use ${JSON.stringify(text)} as ${what}: it has \\0 or half of a surrogate pair`);
  }
}

/** Merges two patches. The second takes precedence. */
export function mergeLabelChanges(first: LabelChanges | undefined, second: LabelChanges): LabelChanges {
  const tags = second.tags && new Map([...first?.tags ?? [], ...second.tags]);
  return { shown: second.shown ?? first?.shown, tags: tags ?? first?.tags };
}

/** The labels after the changes; undefined if they are the same. */
export function applyLabelChanges(stored: Labels, changes: LabelChanges | undefined): Labels | undefined {
  if (changes === undefined) return undefined;
  const shown = (changes.shown ?? stored.shown) || undefined;
  const tags = new Map(Object.entries(stored.tags ?? {}));
  const differing = [...changes.tags ?? []].filter(([name, value]) => tags.get(name) !== value);
  if (differing.length === 0) return shown === stored.shown ? undefined : { shown, tags: stored.tags };
  for (const [name, value] of differing) {
    if (value === undefined) tags.delete(name);
    else tags.set(name, value);
  }
  return { shown, tags: Object.fromEntries(tags) };
}

/** Returns an error if there are too many tags. Tags accumulate, even across `again`. */
export function tagLimitError(labels: Labels | undefined): HeldError | undefined {
  const count = labels?.tags === undefined ? 0 : Object.keys(labels.tags).length;
  if (count <= TAGS_MAX) return undefined;
  return new HeldError(`its code sets more than ${TAGS_MAX} tags: put what varies into their values`);
}
