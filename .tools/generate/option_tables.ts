/**
 * Makes and checks the manual's tables of options, from the output of `deno doc --json`.
 *
 * @module
 */

import { readFileSync } from "node:fs";

/** The part of the output of `deno doc --json` that is read here. */
export interface Docs {
  readonly nodes: Readonly<Record<string, { readonly symbols?: readonly DocSymbol[] }>>;
}

interface DocSymbol {
  readonly name: string;
  readonly declarations: readonly Declaration[];
}

interface Documented {
  readonly location: { readonly filename: string; readonly line: number };
  readonly jsDoc?: { readonly doc?: string; readonly tags?: readonly { kind: string; value?: string; doc?: string }[] };
}

interface Declaration extends Documented {
  readonly kind: string;
  readonly def: {
    readonly target?: { readonly filename: string };
    readonly properties?: readonly Field[];
    readonly extends?: readonly Type[];
    readonly typeParams?: readonly { readonly name: string; readonly constraint?: Type }[];
  };
}

/** A field of an interface. */
export interface Field extends Documented {
  readonly name: string;
  readonly optional?: boolean;
  readonly tsType?: Type;
  /** If the field's type is a type parameter of its interface, what that parameter accepts. */
  readonly accepts?: string;
}

interface Type {
  readonly repr: string;
  readonly value: { readonly typeParams?: readonly Type[]; readonly resolution?: { readonly specifier?: string } };
}

/** A longer type would make its table too wide, so the table leaves the details to the API reference. */
const TYPE_CHARS_MAX = 60;

/** Returns the own and inherited fields of the interface `name`, which the file at the URL `from` exports. */
export function fieldsOf(docs: Docs, name: string, from: string): Field[] {
  const declaration = declarationOf(docs, name, from);
  function inheritedFrom({ repr, value: { typeParams = [], resolution } }: Type): Field[] {
    if (repr !== "Pick" && repr !== "Omit") {
      return fieldsOf(docs, repr, new URL(resolution?.specifier ?? "", declaration.location.filename).href);
    }
    const keys = JSON.stringify(typeParams[1]);
    return inheritedFrom(typeParams[0]!).filter(({ name }) => keys.includes(`"repr":"${name}"`) === (repr === "Pick"));
  }
  const own = (declaration.def.properties ?? []).map((field) => {
    const parameter = declaration.def.typeParams?.find(({ name }) => name === field.tsType?.repr);
    return parameter === undefined ? field : { ...field, accepts: parameter.constraint?.repr ?? "any" };
  });
  const inherited = (declaration.def.extends ?? []).flatMap(inheritedFrom);
  const all = [...own, ...inherited.filter((field) => !own.some(({ name }) => name === field.name))];
  // A name with "~" is internal.
  return all.filter(({ name }) => !name.startsWith("~"));
}

function declarationOf(docs: Docs, name: string, from: string): Declaration {
  const named = Object.entries(docs.nodes).flatMap(([entry, { symbols = [] }]) =>
    symbols.filter((symbol) => symbol.name === name).map(({ declarations }) => ({ entry, ...declarations[0]! }))
  );
  // Several entry points have a `CloseOptions` or a `PoolOptions`.
  const found = named.length === 1 ? named[0] : named.find((it) => [it.entry, it.location.filename].includes(from));
  // Of the entry points that export the same interface, one has the declaration, and the others refer to it.
  const file = (found?.def.target ?? found?.location)?.filename;
  const declared = named.find((it) => it.kind === "interface" && it.location.filename === file);
  if (declared !== undefined) return declared;
  throw new Error(`${name} is not a public interface of ${from}. For a type alias, name the interface that it uses`);
}

/** Returns an unaligned table in Markdown. The description comes second, because a phone shows two columns. */
export function tableOf(fields: readonly Field[]): string {
  const rows = fields.map((field) => [`\`${field.name}\``, summaryOf(field), defaultOf(field), shortTypeOf(field)]);
  return [["option", "description", "default", "type"], ["-", "-", "-", "-"], ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |\n`).join("");
}

/** Returns the names of the optional fields that need a `@default` and have none. Signals and callbacks need none. */
export function withoutDefault(fields: readonly Field[]): string[] {
  return fields.filter((field) => defaultOf(field) === "" && !/^AbortSignal$|=>/.test(typeOf(field)))
    .map(({ name }) => name);
}

/** Returns the names of the fields that a hand-written table does not name. */
export function missingFrom(table: string, fields: readonly Field[]): string[] {
  return fields.map(({ name }) => name).filter((name) => !table.includes(`\`${name}\``));
}

function shortTypeOf(field: Field): string {
  const type = field.accepts ?? typeOf(field);
  if (type.length <= TYPE_CHARS_MAX) return `\`${type}\``;
  if (type.startsWith("(")) return `\`(${parameterNamesOf(type).join(", ")}) => …\``;
  return type.startsWith("{") && type.endsWith("}") ? "object" : `\`${type}\``;
}

/** Returns the names of the parameters of a function type. */
function parameterNamesOf(type: string): string[] {
  const innermost = /\([^()]*\)|\{[^{}]*\}/g;
  let rest = type.slice(1);
  while (rest.search(innermost) >= 0) rest = rest.replace(innermost, "");
  return rest.split(")")[0]!.match(/\w+(?=\??:)/g) ?? [];
}

/** The output has types only as trees, so the text is taken from the source. It ends where the next member begins. */
function typeOf({ location }: Field): string {
  const lines = readFileSync(new URL(location.filename), "utf8").split(/\r?\n/).slice(location.line);
  const [, source = ""] = /:([^]*?)^(?: {2}(?:\/\*\*|readonly )|\})/m.exec(lines.join("\n"))!;
  return source
    .replace(/\/\*\*[^]*?\*\/|\/\/.*|readonly /g, "")
    .replace(/\s+/g, " ")
    .replace(/NoInfer<(\w+)>/g, "$1")
    .replace(/Readonly<(Record<.*>)>/, "$1")
    .replace(/^[ |]+|; $/g, "")
    .replace(/ \| undefined(?=$|;| \})/g, "")
    .replace(/^\((\(.*=>.*)\)$/, "$1");
}

function defaultOf({ name, jsDoc, optional }: Field): string {
  const tag = jsDoc?.tags?.find(({ kind }) => kind === "default");
  if (tag?.value === undefined) return optional ? "" : "required";
  // The parser of doc comments ends the value at its first closing brace.
  if (tag.value.startsWith("{")) throw new Error(`The @default of ${name} has braces: describe the object in words`);
  const isProse = /[a-z]{2}.* |^(none|never|forever|all)$/.test(tag.value) && !/^["[(]/.test(tag.value);
  return plain(`${isProse ? tag.value : `\`${tag.value}\``} ${tag.doc ?? ""}`).replace(/ ([,;])/, "$1");
}

/** Returns the first sentence of a field's doc comment. */
function summaryOf({ jsDoc }: Field): string {
  const paragraph = plain((jsDoc?.doc ?? "").split("\n\n")[0]!);
  return /^(?:`[^`]*`|[^`])*?[.?](?= |$)/.exec(paragraph)?.[0] ?? paragraph;
}

/** Joins the lines of a comment, and turns its links into code. */
function plain(text: string): string {
  const link = /\{@link(?:code)? ([^\s}|]+)[ |]*([^}]*)\}/g;
  return text.replace(/\s+/g, " ").replace(link, (_, target, label) => `\`${label || target}\``).trim();
}
