/**
 * Detects that a large plain state is unchanged, faster than encoding it. Comparing JSON would not be enough either: it
 * is the same for `null` and `Infinity`, and for a `Date` and its ISO string.
 * @module
 */

/**
 * Every name and value of a state, in order. Objects are listed too, so replacing one with an equal object is detected.
 */
export type Outline = readonly unknown[];

/** Marks the end of an object, so that moving a value into a neighbouring object changes the outline. */
const END_OF_OBJECT = Symbol("end");

/** The outline of a state that has no cycle, and no objects but plain ones and arrays. */
export function outlineOf(state: object): Outline {
  const outline: unknown[] = [];
  appendObject(state, outline);
  return outline;
}

/** Whether a state has exactly the same parts that it had when its outline was made. */
export function matchesOutline(state: object, outline: Outline): boolean {
  return matchObject(state, outline, 0) === outline.length;
}

function appendObject(parent: object, outline: unknown[]): void {
  if (Array.isArray(parent)) { for (const item of parent) appendValue(item, outline); }
  else {
    // deno-lint-ignore guard-for-in -- An inherited field is the same each time.
    for (const name in parent) {
      outline.push(name);
      appendValue(parent[name as keyof object], outline);
    }
  }
  outline.push(END_OF_OBJECT);
}

function appendValue(part: unknown, outline: unknown[]): void {
  outline.push(part);
  if (typeof part === "object" && part !== null) appendObject(part, outline);
}

/** Compares `parent` with the outline from index `at`. Returns the next index, or -1 if they differ. */
function matchObject(parent: object, outline: Outline, at: number): number {
  if (Array.isArray(parent)) {
    for (const item of parent) if ((at = matchValue(item, outline, at)) < 0) return -1;
  } else {
    for (const name in parent) {
      if (outline[at] !== name || (at = matchValue(parent[name as keyof object], outline, at + 1)) < 0) return -1;
    }
  }
  return outline[at] === END_OF_OBJECT ? at + 1 : -1;
}

function matchValue(part: unknown, outline: Outline, at: number): number {
  if (outline[at] !== part) return -1;
  return typeof part === "object" && part !== null ? matchObject(part, outline, at + 1) : at + 1;
}
