/**
 * Reads the tags of built-in types. Pages load this file too, so it is small, imports nothing, and trusts its input.
 * Servers read through `decode.ts`, which checks each tag first.
 * @module
 */

/** Begins a text that has tags, and the name of each tag. */
export const TAGGED = "$";

// deno-lint-ignore no-explicit-any -- Parsed JSON has no type, and a runtime may lack some of these classes.
type Any = any;

const globals: Any = globalThis;

/** The value of a text from a trusted server, which has only the tags that {@linkcode builtIn} knows. */
export function valueOfTrustedText(text: string): unknown {
  return text[0] === TAGGED ? revive(JSON.parse(text.slice(1))) : JSON.parse(text);
}

function revive(tree: Any): unknown {
  if (typeof tree !== "object" || tree === null) return tree;
  if (Array.isArray(tree)) return tree.map(revive);
  const fields: [string, unknown][] = [];
  for (const [name, part] of Object.entries(tree)) {
    if (isTag(name)) return builtIn(name.slice(1), revive(part));
    fields.push([unescaped(name), revive(part)]);
  }
  return Object.fromEntries(fields);
}

/** Whether a name in a tagged text is a tag. A field whose own name begins with `$` has a second one there. */
export function isTag(name: string): boolean {
  return name[0] === TAGGED && name[1] !== TAGGED;
}

/** The name that a field of a tagged text has in the value. */
export function unescaped(name: string): string {
  return name[0] === TAGGED ? name.slice(1) : name;
}

/** The value of a built-in type other than an error. Throws if this release or this runtime lacks the type. */
export function builtIn(name: string, data: Any): unknown {
  if (name === "undefined") return undefined;
  if (name === "number") return Number(data);
  if (name === "bigint") return BigInt(data);
  if (name === "Date" || name === "Map" || name === "Set" || name === "URL") return new globals[name](data);
  if (name === "Uint8Array") return bytesOf(data);
  if (name === "ArrayBuffer") return bytesOf(data).buffer;
  // A page has no Buffer, and gets the class that it extends.
  if (name === "Buffer") return globals.Buffer?.from(bytesOf(data).buffer) ?? bytesOf(data);
  const type = globals.Temporal?.[name.split("Temporal.")[1]!];
  if (type === undefined) throw new TypeError(`This runtime has no ${name}`);
  try {
    return type.from(data);
  } catch {
    // The rules of a time zone may have changed since. The instant stays the same.
    return type.from(data, { offset: "use" });
  }
}

/** The oldest supported browsers lack `Uint8Array.fromBase64`. */
function bytesOf(base64: string): Uint8Array {
  if (globals.Uint8Array.fromBase64) return globals.Uint8Array.fromBase64(base64);
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}
