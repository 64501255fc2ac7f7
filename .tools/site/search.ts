/**
 * The settings of the manual's search, which VitePress passes to MiniSearch. VitePress copies the text of these
 * functions into the page, so those that run in the browser can use nothing else of this file.
 *
 * @module
 */

import { SECTION_SYNONYMS, WORD_SYNONYMS } from "./synonyms.ts";

/** A heading and its text. The id is its URL's path and anchor, and `titles` are the headings above it. */
export interface Section {
  readonly id: string;
  readonly title: string;
  readonly titles: readonly string[];
  readonly text: string;
}

/** The other names of a section, separated by commas. */
export function synonymsOf({ id, title }: Pick<Section, "id" | "title">): string {
  const [, page = "", anchor = ""] = /.*\/guide\/(.+)\.html#(.+)/.exec(id) ?? [];
  const headings = Object.entries(WORD_SYNONYMS)
    .map(([word, other]) => title.replace(new RegExp(`\\b${word}s?\\b`, "i"), other))
    .filter((heading) => heading !== title);
  return [SECTION_SYNONYMS[page]?.[anchor] ?? [], headings].flat().join(", ");
}

/** Runs only in the build, so the synonyms are part of the index, and not of the page. */
function extractField(section: Section, field: string): Section[keyof Section] {
  return field === "synonyms" ? synonymsOf(section) : section[field as keyof Section];
}

/** The terms of a section's field, or of a query, which has no field. */
export function tokenize(text: string, field?: string): string[] {
  // Lets "retry" find "Retries", "skipping" find "skips", and "deduplication" find "deduplicates".
  const stem = (word: string): string =>
    word.toLowerCase()
      .replace(/(?<=.{3})(ies|ied|y|ing|ed|es|e|(?<!s)s)$/, "")
      .replace(/(?<=.{5})(ation|at|ion|y?ment)$/, "")
      .replace(/(?<=.{2})([glnpt])\1$/, "$1");

  // Lets "idle timeout" find `idleTimeout`.
  const wordsOf = (phrase: string): string[] =>
    phrase.split(/[\s\p{P}]+|(?<=[a-z])(?=[A-Z])/u)
      .filter((word) => !/^(an?|the|of|to|in|on|is|do|i|my|how|what|)$/i.test(word))
      .map(stem);

  // Lets "pubsub" find "pub/sub", and "idletimeout" find `idleTimeout`.
  const compounds = text.match(/(?<![\w/-])[a-z]+[/-][a-z]+(?![\w/-])|\b[A-Za-z]*[a-z][A-Z]\w*/g) ?? [];

  // Two neighbouring words also count as one term, in either order. Pairs from the text would double the index.
  const phrases = field === "text" || field === "titles" ? [] : text.split(",").map(wordsOf);
  const pairs = phrases.flatMap((words) => words.slice(1).map((word, at) => `+${[words[at], word].sort().join("+")}`));

  return [...wordsOf(text), ...compounds.map((compound) => stem(compound.replace(/[/-]/, ""))), ...pairs];
}

/** Ranks the sections that teach a topic above those that only mention it. */
export function boostDocument(id: string, _term: string, stored?: Partial<Section>): number {
  if (/#see-also$|\/guide\/#(?!terms$)/.test(id)) return 0.4;
  const isDetail = /known_limits|runtimes_and|coming_from|\/comparison\/|\/benchmarks\.html/.test(id);
  if (isDetail || /Rare cases|,Codes\b/.test(`${stored?.titles},${stored?.title}`)) return 0.6;
  return id.includes("/reference/") ? 0.8 : 1;
}

/** The part of MiniSearch's settings that the site changes. */
export interface SearchSettings {
  readonly options: { fields: string[]; extractField: typeof extractField; tokenize: typeof tokenize };
  readonly searchOptions: {
    boost: Record<string, number>;
    boostDocument: typeof boostDocument;
    fuzzy: (term: string) => number;
  };
}

/** The option `miniSearch` of VitePress. */
export const MINI_SEARCH: SearchSettings = {
  options: { fields: ["title", "titles", "text", "synonyms"], extractField, tokenize },
  searchOptions: {
    boost: { title: 4, synonyms: 5, text: 2, titles: 1 },
    boostDocument,
    // Only a long word may have a typo. Otherwise "batch" finds "watch", and "query" finds "queue".
    fuzzy: (term: string): number => term.length > 5 && !term.startsWith("+") ? 0.2 : 0,
  },
};
