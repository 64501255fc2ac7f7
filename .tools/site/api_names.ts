/**
 * Lists each public name and member with its page in the API reference, for the manual's search. The search index of
 * `deno doc` would not do, because it lacks the members of unions and of inline types.
 *
 * @module
 */

/** An export such as `ask`, or a member such as `Context.stopping`. */
export interface ApiName {
  readonly name: string;
  /** The path of its page below `api/`, or else of the nearest owner's page. */
  readonly page: string;
  /** The first sentence of its doc comment, as plain text. */
  readonly summary: string;
}

/** A declaration or a member in the output of `deno doc --json`. */
interface Documented {
  readonly jsDoc?: { readonly doc?: string };
}

/** An export in the output of `deno doc --json`. */
export interface DocSymbol {
  readonly name: string;
  readonly declarations: readonly Documented[];
}

interface Member extends Documented {
  readonly name: string;
  readonly accessibility?: string;
}

function summaryOf({ jsDoc }: Documented): string {
  const text = (jsDoc?.doc ?? "").replace(/{@link\w*\s+([^}]+)}/g, "$1").replaceAll("`", "");
  return text.split(/(?<=\.)\s|\n\n/)[0]!.replace(/\s+/g, " ").trim();
}

/** The outermost members anywhere in a declaration. A name such as `~types` exists only for the compiler. */
function membersOf(node: unknown): Member[] {
  if (typeof node !== "object" || node === null) return [];
  return Object.entries(node).flatMap(([key, value]): Member[] => {
    if (key === "checkType" || key === "extendsType") return []; // the condition of a conditional type
    if (key !== "properties" && key !== "methods") return membersOf(value);
    return (value as Member[]).filter(({ name, accessibility }) => /^\w+$/.test(name) && accessibility !== "private");
  });
}

/** The names of one entry point, whose pages are in `folder`. */
export function namesOf(symbols: readonly DocSymbol[], folder: string, exists: (page: string) => boolean): ApiName[] {
  function withMembers(name: string, node: Documented, ownerPage: string): ApiName[] {
    const pages = [name, name.replace(".", ".prototype.")].map((file) => `${folder}${file}.html`);
    const page = pages.find(exists) ?? ownerPage;
    const members = membersOf(node).flatMap((member) => withMembers(`${name}.${member.name}`, member, page));
    return [{ name, page, summary: summaryOf(node) }, ...members];
  }
  const names = symbols.flatMap(({ name, declarations }) => declarations.flatMap((one) => withMembers(name, one, "")));
  // Overloads, and the variants of a union, repeat a name.
  return [...Map.groupBy(names, ({ name }) => name).values()]
    .map((repeats) => repeats.find(({ summary }) => summary !== "") ?? repeats[0]!)
    .filter(({ page }) => page !== "");
}
