/**
 * Makes compiled code quicker to load. Comments go, because editors show those of the declarations. Characters outside
 * of ASCII become escapes, because a single one makes a runtime decode the whole file and keep it at twice the size.
 *
 * @module
 */

interface Span {
  readonly start: number;
  readonly end: number;
  /** Whether it is a part of a tagged template, whose tag can see how it is written. */
  readonly isRaw?: boolean;
}

/** A comment, with its line if it has that to itself. */
const COMMENT = /(?<=\n) *\/\/.*\n|\/\/.*|\/\*[^]*?\*\/ ?/g;

/** A comment that is meant for a bundler. */
const ANNOTATION = /^\/\* *(?:[@#]__\w+__|@vite-ignore|(?:webpack|turbopack)\w+:)/;

/** Returns `code` in ASCII, with no comments but annotations. `tree` is its syntax tree in the format of ESTree. */
export function plainCode(code: string, tree: object): string {
  let result = "";
  let position = 0;
  // Outside of literals, `//` and `/*` always begin a comment.
  for (const { start, end, isRaw } of literalsOf(tree, []).sort((a, b) => a.start - b.start)) {
    result += code.slice(position, start).replace(COMMENT, replacementOf) + escaped(code.slice(start, end), isRaw);
    position = end;
  }
  return result + code.slice(position).replace(COMMENT, replacementOf);
}

function escaped(literal: string, isRaw = false): string {
  if (isRaw) return literal;
  // A character after a backslash is a part of an escape already.
  return literal.replace(
    /\\.|[^\0-~]/g,
    (text) => text.length > 1 ? text : `\\u${text.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function replacementOf(comment: string): string {
  if (ANNOTATION.test(comment)) return comment;
  if (!comment.startsWith("/*")) return "";
  // A line break in a comment ends a statement like any other.
  return comment.includes("\n") ? "\n" : " ";
}

function literalsOf(node: object, found: Span[], isRaw = false): Span[] {
  const { type, start, end } = node as Span & { type?: string };
  if (type === "Literal" || type === "TemplateElement") {
    found.push({ start, end, isRaw });
    return found;
  }
  for (const child of Object.values(node)) {
    if (typeof child === "object" && child !== null) {
      literalsOf(child, found, isRaw || type === "TaggedTemplateExpression");
    }
  }
  return found;
}
