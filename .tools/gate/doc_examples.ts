import { databaseSnippetsOf, snippetsOf } from "./snippets.ts";

/** The part of the output of `deno doc --json` that is read here. */
interface Docs {
  readonly nodes: Readonly<Record<string, { readonly symbols?: readonly DocSymbol[] }>>;
}

interface DocSymbol {
  readonly name: string;
  readonly declarations: readonly Declaration[];
}

interface Documented {
  readonly location: { readonly filename: string; readonly line: number };
  readonly jsDoc?: {
    readonly doc?: string;
    readonly tags?: readonly { readonly kind: string; readonly doc?: string }[];
  };
}

interface Declaration extends Documented {
  readonly kind: string;
  readonly def?: {
    readonly methods?: readonly Member[];
    readonly properties?: readonly Member[];
    readonly callSignatures?: readonly unknown[];
  };
}

interface Member extends Documented {
  readonly name: string;
  readonly kind?: string;
  readonly tsType?: { readonly kind: string; readonly repr?: string };
}

/** The kinds of symbols that do something, which an example can show; a type is shown by what takes or returns it. */
const SHOWN_BY_EXAMPLE = new Set(["class", "function", "variable"]);

/** The entry points whose methods need examples too: `/durable`, `/web` and `/client`. */
const WITH_MEMBERS = /\bsrc\/(durable|web|web\/browser)\/mod\.ts$/;

/** The interfaces whose functions users do not call: they pass them to Cinema, or to a server or a framework. */
const PASSED_ON = new Set([
  ...["Migration", "Projection", "WorkflowWithCode", "PgPool", "PostgresJsClient"],
  ...["BunHandlers", "BunSocket", "NodeHandlers", "NodeSocketServer", "NodeWritable", "GatewaySocket"],
]);

/** Finds, in the output of `deno doc --json`, the public symbols and methods that have no example that runs. */
export function exampleProblems(output: string): string[] {
  // What else the command says, as that it downloads something, stands before it and behind it.
  const docs: Docs = JSON.parse(output.slice(output.indexOf("{"), output.lastIndexOf("}") + 1));
  return Object.entries(docs.nodes).flatMap(([entry, { symbols = [] }]) => [
    ...symbols.flatMap(({ name, declarations }) => {
      const first = declarations.find(({ kind }) => SHOWN_BY_EXAMPLE.has(kind));
      return first === undefined || declarations.some(hasExample) ? [] : [problem(name, first)];
    }),
    ...WITH_MEMBERS.test(entry) ? memberProblems(symbols) : [],
  ]);
}

function memberProblems(symbols: readonly DocSymbol[]): string[] {
  const callable = new Set(
    symbols.filter(({ declarations }) => declarations.some(({ def }) => def?.callSignatures?.length))
      .map(({ name }) => name),
  );
  const isFunction = ({ tsType }: Member): boolean =>
    tsType?.kind === "fnOrConstructor" || callable.has(tsType?.repr ?? "");
  return symbols.filter(({ name }) => !PASSED_ON.has(name) && !name.endsWith("Options")).flatMap((symbol) => {
    // Its methods only work together, so they share one example.
    if (symbol.name === "SocketListener" && symbol.declarations.some(hasExample)) return [];
    const members = symbol.declarations.flatMap(({ def }) => [
      ...def?.methods?.filter(({ kind }) => kind !== "getter" && kind !== "setter") ?? [],
      ...def?.properties?.filter(isFunction) ?? [],
    ]);
    // A name with "~" is internal, and one in brackets is called by the language. Overloads share an example.
    return [...Map.groupBy(members.filter(({ name }) => !/^[~[]/.test(name)), ({ name }) => name)]
      .filter(([, overloads]) => !overloads.some(hasExample))
      .map(([name, [first]]) => problem(`${symbol.name}.${name}`, first!));
  });
}

function problem(name: string, { location: { filename, line } }: Documented): string {
  return `${filename}:${line + 1} ${name} has no example: add an @example with a \`\`\`ts block`;
}

function hasExample({ jsDoc, location }: Documented): boolean {
  const text = [jsDoc?.doc ?? "", ...(jsDoc?.tags ?? []).map((tag) => tag.doc ?? "")].join("\n");
  const file = { path: location.filename, text };
  return snippetsOf(file).length + databaseSnippetsOf(file).length > 0;
}
