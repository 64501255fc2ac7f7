/**
 * Serializes the values that a page sends as plain JSON, which the gateway's schemas can turn into objects.
 *
 * @module
 */

/**
 * A replacer for `JSON.stringify`. A value with a `toJSON()`, such as a `Date`, is sent as the result of that method,
 * and `undefined` in an array as `null`.
 *
 * @throws {TypeError} For anything else that would become `null` or `{}`, or be dropped.
 */
function refuseLoss(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const type = Object.prototype.toString.call(value).slice("[object ".length, -1);
  const isInvalidDate = value === null && this[name] instanceof Date;
  const isKept = typeof value === "number"
    ? Number.isFinite(value)
    : ["Null", "Undefined", "String", "Boolean", "Array", "Object"].includes(type);
  if (isKept && !isInvalidDate) return value;
  const shown = Object(value) === value ? `of type ${type}` : String(this[name]);
  throw new TypeError(`Cannot send "${name}": it is ${shown}, which JSON cannot carry; convert it to plain data`);
}

/** Copies a value through JSON, because the caller may mutate it while the call is queued. */
export function copyOf(value: unknown): unknown {
  return JSON.parse(JSON.stringify({ value }, refuseLoss)).value;
}
