/**
 * Colours a program that the reader has edited. The build's highlighter is too large for a page, and its elements do
 * not follow an edit. Highlights change no element, so the caret and the undo history stay intact.
 *
 * @module
 */

const KEYWORDS = "async await catch class const else export extends false finally for from function if import let " +
  "new of override return this throw true try type using while";

/** Each group's name is that of a highlight in `style.css`. */
const TOKEN = new RegExp(
  /(?<comment>\/\/.*|\/\*[^]*?\*\/)|(?<string>"(?:\\.|[^"\\\n])*"|`[^`]*`)|(?<number>\b\d[\d_.]*)/.source +
    `|(?<keyword>\\b(?:${KEYWORDS.replaceAll(" ", "|")})\\b)`,
  "g",
);

/** Replaces the highlights in `code`. A browser without highlights shows plain text. */
export function highlight(code: HTMLElement): void {
  if (!("highlights" in CSS)) return;
  for (const ranges of CSS.highlights.values()) {
    for (const range of ranges) if (range.collapsed || code.contains(range.startContainer)) ranges.delete(range);
  }
  const texts = document.createTreeWalker(code, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    for (const { 0: token, index, groups } of texts.currentNode.nodeValue!.matchAll(TOKEN)) {
      const name = Object.keys(groups!).find((name) => groups![name] !== undefined)!;
      const range = new Range();
      range.setStart(texts.currentNode, index);
      range.setEnd(texts.currentNode, index + token.length);
      CSS.highlights.set(name, (CSS.highlights.get(name) ?? new Highlight()).add(range));
    }
  }
}
