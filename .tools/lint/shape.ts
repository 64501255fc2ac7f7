/**
 * The rules about the shape of files, each a pure function from one file to the problems it finds there.
 *
 * What a linter can see in an editor is in `lint_plugin.ts`; here is what needs the name of a file, its neighbours or
 * its text as a whole. `tidy_test.ts` applies them to the repository.
 *
 * @module
 */

import { isIn, LIBRARY } from "./layers.ts";

/** A file of the repository: its path from the root, with slashes, and its text. */
export interface SourceFile {
  readonly path: string;
  readonly text: string;
}

/** The widest line, in characters: the formatter holds code to it, but breaks no comment. */
export const LINE_CHARS_MAX = 120;

const SNAKE_CASE = /^(?:[a-z0-9.]+(?:_[a-z0-9]+)*\/)*[a-z0-9]+(?:_[a-z0-9]+)*(?:\.d)?\.ts$/;

/** Finds a file or folder whose name is not in snake case. */
export function checkName({ path }: SourceFile): string[] {
  return SNAKE_CASE.test(path) ? [] : [`${path}:1 is not named in snake_case`];
}

/** Finds what an entry file holds besides explicit export lists. */
export function checkEntry({ path, text }: SourceFile): string[] {
  if (!isEntry(path)) return [];
  return statements(path, text).flatMap((node) => {
    if (node.type === "ExportNamedDeclaration" && node.source !== null) return [];
    // That file lists the names in turn.
    if (node.type === "ExportAllDeclaration" && node.source.value.endsWith("/mod.ts")) return [];
    const what = node.type === "ExportAllDeclaration" ? "export *" : "a statement of its own";
    return [`${path}:${lineOf(text, node.range[0])} has ${what}: an entry file only lists the names it exports`];
  });
}

/** Finds a library file whose first words are not documentation: of the module, or of its first declaration. */
export function checkFirstDoc({ path, text }: SourceFile): string[] {
  if (!isIn(path, LIBRARY) || text.startsWith("/**")) return [];
  const first = statements(path, text).find((node) => node.type !== "ImportDeclaration");
  if (first === undefined) return [];
  const comment = text.slice(0, first.range[0]).trimEnd();
  // The last block comment before the declaration must be a JSDoc one, and must touch it.
  const documented = comment.endsWith("*/") && comment.slice(comment.lastIndexOf("/*")).startsWith("/**");
  if (documented) return [];
  return [`${path}:${lineOf(text, first.range[0])} has no doc comment on its module or on its first declaration`];
}

/** Finds work that was put off without saying where it is kept: `TODO(#12):` is the way to say it. */
export function checkPutOff({ path, text }: SourceFile): string[] {
  return find(path, text, /\b(?:TODO|FIXME|XXX|HACK)\b(?!\(#\d+\):)/g, "puts work off without an issue: TODO(#12):");
}

/** Finds tests that are switched off, or that switch all others off. */
export function checkSwitchedOff({ path, text }: SourceFile): string[] {
  if (!path.startsWith("tests/")) return [];
  return find(path, text, /\bDeno\.test\.(?:ignore|only)\b|\b(?:ignore|only): true\b/g, "switches tests off");
}

/** Finds comments of code, and prose of Markdown, in lines that are too wide; a link cannot be broken. */
export function checkWidth({ path, text }: SourceFile): string[] {
  const isLink = path.endsWith(".md") ? /\]\(|^\s*</ : /https?:\/\//;
  const lines = text.split("\n");
  // Parsing costs much, and few files have a wide line at all.
  const wide = new Set(
    lines.keys().filter((at) => [...lines[at]!].length > LINE_CHARS_MAX && !isLink.test(lines[at]!)),
  );
  if (wide.size === 0) return [];
  const spoken = path.endsWith(".md") ? proseLines(lines) : commentLines(path, text);
  return spoken.filter((at) => wide.has(at)).map((at) =>
    `${path}:${at + 1} is wider than ${LINE_CHARS_MAX} characters: break the line, its words may stay`
  );
}

/** Finds relative links of a Markdown file that lead nowhere; `exists` takes a path from the root. */
export function checkLinks(file: SourceFile, exists: (path: string) => boolean): string[] {
  return relativeLinks(file).filter(({ target }) => !exists(target)).map(({ where }) => `${where}, which is not there`);
}

/** Finds links to a heading that a Markdown file does not have; `pages` are all Markdown files. */
export function checkAnchors(file: SourceFile, pages: readonly SourceFile[]): string[] {
  return relativeLinks(file).flatMap(({ where, target, anchor }) => {
    if (anchor === "") return [];
    // GitHub shows a folder's README below its files.
    const readme = `${target}/README.md`.replace(/^\/|(?<=\/)\//, "");
    const page = [file, ...pages].find(({ path }) => path === target || path === readme);
    if (page === undefined || anchorsOf(page.text).has(anchor)) return [];
    return [`${where}, but ${page.path} has no such heading`];
  });
}

/** The relative links of a Markdown file, inline or defined by a label. `target` is a path from the root. */
function relativeLinks({ path, text }: SourceFile): { where: string; target: string; anchor: string }[] {
  return [...text.matchAll(/\]\(([^)\s]+)\)|^\[[^\]\n]+\]: (\S+)$/gm)].flatMap((match) => {
    const link = match[1] ?? match[2]!;
    if (/^[a-z]+:/.test(link)) return [];
    const { pathname, hash } = new URL(link, `file:///${path}`);
    const where = `${path}:${lineOf(text, match.index)} links to ${link}`;
    return [{ where, target: pathname.slice(1), anchor: decodeURIComponent(hash.slice(1)) }];
  });
}

/** The anchors that GitHub gives to the headings of a Markdown text. It numbers the repeats of a heading from 1. */
function anchorsOf(text: string): Set<string> {
  const lines = text.split("\n");
  const anchors = new Set<string>();
  for (const at of proseLines(lines)) {
    const title = /^#{1,6} +(.+)/.exec(lines[at]!)?.[1];
    if (title === undefined) continue;
    const words = title.replace(/\]\([^)]*\)/g, "").trim().toLowerCase();
    const plain = words.replace(/[^\p{L}\p{N}_ -]/gu, "").replaceAll(" ", "-");
    let anchor = plain;
    for (let repeat = 1; anchors.has(anchor); repeat++) anchor = `${plain}-${repeat}`;
    anchors.add(anchor);
  }
  return anchors;
}

/** Whether a file is one of a layer's entry points. */
function isEntry(path: string): boolean {
  return isIn(path, LIBRARY) && /(?:^|\/)(?:mod|spi)\.ts$/.test(path);
}

/** The lines of a Markdown file that are neither in a fence nor of a table, from 0. */
function proseLines(lines: readonly string[]): number[] {
  let isFenced = false;
  return lines.flatMap((line, at) => {
    const isFence = /^\s*(?:```|~~~)/.test(line);
    if (isFence) isFenced = !isFenced;
    return isFence || isFenced || /^\s*\|/.test(line) ? [] : [at];
  });
}

/** The lines of a source file that have a part of a comment, from 0, in order. */
function commentLines(path: string, text: string): number[] {
  const found = new Set<number>();
  parse(path, text, ({ sourceCode }) => {
    for (const { range: [start, end] } of sourceCode.getAllComments()) {
      for (let at = lineOf(text, start); at <= lineOf(text, end); at++) found.add(at - 1);
    }
  });
  return [...found];
}

/** The top-level statements of a file, as the linter parses them. */
function statements(path: string, text: string): Deno.lint.Statement[] {
  const found: Deno.lint.Statement[] = [];
  parse(path, text, (_context, program) => void found.push(...(program.body as Deno.lint.Statement[])));
  return found;
}

/** Shows `look` a file as the linter parses it. */
function parse(
  path: string,
  text: string,
  look: (context: Deno.lint.RuleContext, program: Deno.lint.Program) => void,
): void {
  const looker: Deno.lint.Rule = { create: (context) => ({ Program: (program) => look(context, program) }) };
  Deno.lint.runPlugin({ name: "shape", rules: { looker } }, path, text);
}

function find(path: string, text: string, pattern: RegExp, problem: string): string[] {
  return [...text.matchAll(pattern)].map((match) => `${path}:${lineOf(text, match.index)} ${problem}`);
}

function lineOf(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length;
}
