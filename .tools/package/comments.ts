/**
 * Takes the comments out of compiled code. Editors show those of the declarations, and in the code they would only make
 * the archive larger and the start slower.
 *
 * @module
 */

interface Span {
  readonly start: number;
  readonly end: number;
}

/** A comment, with its line if it has that to itself. */
const COMMENT = /(?<=\n) *\/\/.*\n|\/\/.*|\/\*[^]*?\*\/ ?/g;

/** A comment that is meant for a bundler. */
const ANNOTATION = /^\/\* *(?:[@#]__\w+__|@vite-ignore|(?:webpack|turbopack)\w+:)/;

/** Returns `code` with no comments but annotations. `tree` is its syntax tree in the format of ESTree. */
export function withoutComments(code: string, tree: object): string {
  let result = "";
  let position = 0;
  // Outside of literals, `//` and `/*` always begin a comment.
  for (const { start, end } of literalsOf(tree, []).sort((a, b) => a.start - b.start)) {
    result += code.slice(position, start).replace(COMMENT, replacementOf) + code.slice(start, end);
    position = end;
  }
  return result + code.slice(position).replace(COMMENT, replacementOf);
}

function replacementOf(comment: string): string {
  if (ANNOTATION.test(comment)) return comment;
  if (!comment.startsWith("/*")) return "";
  // A line break in a comment ends a statement like any other.
  return comment.includes("\n") ? "\n" : " ";
}

function literalsOf(node: object, found: Span[]): Span[] {
  if ("type" in node && (node.type === "Literal" || node.type === "TemplateElement")) found.push(node as never);
  else {for (const child of Object.values(node)) {
      if (typeof child === "object" && child !== null) literalsOf(child, found);
    }}
  return found;
}
