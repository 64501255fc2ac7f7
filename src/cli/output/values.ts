/**
 * Shows a stored value to a person: as JSON would, but with the types that JSON lacks, and with what was left out.
 * @module
 */

import type { Excerpt } from "../../observer/stored/documents.ts";
import { printable } from "./text.ts";

type Value = Omit<Excerpt, "id">;

/** A value that is laid out on one line if it fits, and otherwise with each item on its own. */
type Layout = string | {
  readonly open: string;
  readonly items: readonly Layout[];
  readonly close: string;
  readonly length: number;
};

/** The types whose data is printed as it is, without the name of the type. */
const LITERALS: Readonly<Record<string, (data: unknown) => string>> = {
  undefined: () => "undefined",
  number: (data) => `${data}`,
  bigint: (data) => `${data}n`,
};

/** The lines of a value. A line exceeds `width` only if a single string in it does. */
export function valueLines(excerpt: Value | undefined, width: number): string[] | undefined {
  return excerpt && linesOf(layoutOf(excerpt), width);
}

/** A value on one line. */
export function valueLine(excerpt: Value | undefined): string | undefined {
  return excerpt && flat(layoutOf(excerpt));
}

function layoutOf({ value, omitted, types = [] }: Value): Layout {
  const typeAt = new Map(types.map(({ path, type }) => [JSON.stringify(path), type]));
  const missingAt = new Map(omitted.map(({ path, from, total }) => [JSON.stringify(path), total - from]));

  function part(data: unknown, path: readonly string[]): Layout {
    const place = JSON.stringify(path);
    const type = typeAt.get(place);
    const missing = missingAt.get(place);
    if (type !== undefined && Object.hasOwn(LITERALS, type)) return LITERALS[type]!(data);
    if (typeof data !== "object" || data === null) {
      const text = printable(JSON.stringify(data) ?? "undefined") + (missing ? `… ${missing} more characters` : "");
      return type === undefined ? text : `${type}(${text})`;
    }
    const items = Object.entries(data).map(([name, item]) => {
      if (!Array.isArray(data)) return prefixed(`${fieldName(name)}: `, part(item, [...path, name]));
      if (type !== "Map" || !Array.isArray(item) || item.length !== 2) return part(item, [...path, name]);
      return prefixed(`${flat(part(item[0], [...path, name, "0"]))} => `, part(item[1], [...path, name, "1"]));
    });
    if (missing) items.push(`… ${missing} more`);
    const [open, close] = Array.isArray(data) && type !== "Map" && type !== "Set" ? ["[", "]"] : ["{", "}"];
    const length = items.reduce((sum, item) => sum + item.length + 2, 2);
    return prefixed(type === undefined ? "" : `${type} `, { open, items, close, length });
  }

  return part(value, []);
}

function fieldName(name: string): string {
  return /^[A-Za-z_$][\w$]*$/.test(name) ? name : printable(JSON.stringify(name));
}

function prefixed(prefix: string, layout: Layout): Layout {
  if (typeof layout === "string") return prefix + layout;
  return { ...layout, open: prefix + layout.open, length: prefix.length + layout.length };
}

function flat(layout: Layout): string {
  if (typeof layout === "string") return layout;
  const { open, items, close } = layout;
  const space = close === "}" && items.length > 0 ? " " : "";
  return `${open}${space}${items.map(flat).join(", ")}${space}${close}`;
}

function linesOf(layout: Layout, width: number, indent = "", end = ""): string[] {
  if (typeof layout === "string" || layout.items.length === 0 || indent.length + layout.length < width) {
    return [indent + flat(layout) + end];
  }
  const items = layout.items.flatMap((item) => linesOf(item, width, `${indent}  `, ","));
  return [indent + layout.open, ...items, indent + layout.close + end];
}
