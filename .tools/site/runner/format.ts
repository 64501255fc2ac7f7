/**
 * Turns the arguments of `console.log` into text, much as Deno does, so that a program prints what its page shows.
 *
 * @module
 */

const DEPTH_MAX = 4;

const integer = (value: unknown): string => String(typeof value === "bigint" ? value : parseInt(String(value)));

/** What each format specifier makes of its argument. The page has no use for the styles of `%c`. */
const SPECIFIERS: Readonly<Record<string, (value: unknown) => string>> = {
  s: String,
  d: integer,
  i: integer,
  f: (value) => `${parseFloat(String(value))}`,
  o: inspect,
  O: inspect,
  c: () => "",
};

/** The text of one call of `console.log`. Unlike in Deno, a long value stays on one line. */
export function formatLine(values: readonly unknown[]): string {
  const rest = [...values];
  const show = (value: unknown): string => typeof value === "string" ? value : inspect(value);
  if (typeof rest[0] !== "string") return rest.map(show).join(" ");
  const first = String(rest.shift()).replace(/%[sdifoOc%]/g, (mark) => {
    if (mark === "%%") return values.length > 1 ? "%" : mark;
    return rest.length > 0 ? SPECIFIERS[mark[1]!]!(rest.shift()) : mark;
  });
  return [first, ...rest.map(show)].join(" ");
}

/** The text of `console.table`: a row for each item of `data`, and a column for each field, or for those in `only`. */
export function formatTable(data: object, only?: readonly string[]): string {
  const isObject = (value: unknown): value is Record<string, unknown> => typeof value === "object" && value !== null;
  const isIterated = data instanceof Map || data instanceof Set;
  const entries: [string, unknown][] = Object.entries(isIterated ? [...data.values()] : data);
  const values = entries.map(([, value]) => value);
  const fields = only ?? [...new Set(values.filter(isObject).flatMap(Object.keys))];

  const columns = [[isIterated ? "(iter idx)" : "(idx)", ...entries.map(([index]) => index)]];
  if (data instanceof Map) columns.push(["Key", ...[...data.keys()].map((key) => inspect(key))]);
  for (const field of fields) {
    columns.push([field, ...values.map((value) => isObject(value) && field in value ? inspect(value[field]) : "")]);
  }
  if (!values.every(isObject)) {
    columns.push([
      "Values",
      ...values.map((value) => isObject(value) ? "" : inspect(value)),
    ]);
  }

  const widths = columns.map((cells) => cells.reduce((width, cell) => Math.max(width, cell.length), 0));
  const rule = ([left, middle, right]: string): string =>
    left + widths.map((width) => "─".repeat(width + 2)).join(middle) + right;
  const [head, ...rows] = columns[0]!.map((_, row) =>
    `│ ${columns.map((cells, column) => cells[row]!.padEnd(widths[column]!)).join(" │ ")} │`
  );
  return [rule("┌┬┐"), head, rule("├┼┤"), ...rows, rule("└┴┘")].join("\n");
}

/** The text of a value, with strings in quotes. */
export function inspect(value: unknown, depth = 0): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "function") return `[Function: ${value.name}]`;
  if (typeof value !== "object" || value === null) return String(value);
  if (value instanceof Error || value instanceof RegExp) return String(value);
  if (value instanceof Date) return value.toJSON() ?? "Invalid Date";
  const name = value.constructor?.name ?? "Object";
  if (depth > DEPTH_MAX) return `[${name}]`;

  const show = (item: unknown): string => inspect(item, depth + 1);
  if (Array.isArray(value)) return enclose("[]", value.map(show));
  if (value instanceof Uint8Array) return `${name}(${value.length}) ${enclose("[]", [...value].map(show))}`;
  if (value instanceof Set) return `${name}(${value.size}) ${enclose("{}", [...value].map(show))}`;
  if (value instanceof Map) {
    return `${name}(${value.size}) ${enclose("{}", [...value].map((entry) => entry.map(show).join(" => ")))}`;
  }
  const fields = Object.entries(value).map(([key, item]) =>
    `${/^[a-z_]\w*$/i.test(key) ? key : show(key)}: ${show(item)}`
  );
  return (name === "Object" ? "" : `${name} `) + enclose("{}", fields);
}

function enclose(brackets: string, items: readonly string[]): string {
  return items.length === 0 ? brackets : `${brackets[0]} ${items.join(", ")} ${brackets[1]}`;
}
