/**
 * The settings of the manual's search, which VitePress passes to MiniSearch. VitePress copies the text of these
 * functions into the page, so those that run in the browser can use nothing else of this file.
 *
 * @module
 */

import type { ManualPart } from "./manual.ts";
import { SECTION_SYNONYMS, WORD_SYNONYMS } from "./synonyms.ts";

/** A heading and its text. The id is its URL's path and anchor, and `titles` are the headings above it. */
export interface Section {
  readonly id: string;
  readonly title: string;
  readonly titles: readonly string[];
  readonly text: string;
}

/** The terms of the everyday words, by the term of the manual's word. */
const EVERYDAY_TERMS = new Map(
  Object.entries(WORD_SYNONYMS).map(([word, others]) => [tokenize(word)[0], tokenize(others.join(), "text")]),
);

/** The terms of the everyday words for the words of a text. A term that the text has itself would count twice. */
function everydayTerms(text: string): string[] {
  const terms = tokenize(text, "text");
  return terms.flatMap((term) => EVERYDAY_TERMS.get(term) ?? []).filter((term) => !terms.includes(term));
}

/** The terms of a section's other names. A term of its heading is left out, or that heading would count twice. */
function synonymTerms({ id, title }: Section): string[] {
  const [, page = "", anchor = ""] = /.*\/guide\/(.+)\.html#(.+)/.exec(id) ?? [];
  const inHeading = new Set(tokenize(title));
  return tokenize(SECTION_SYNONYMS[page]?.[anchor] ?? "").filter((term) => !inHeading.has(term));
}

/** The question that the manual's index asks about a page, and its part. They belong to that page's first section. */
function questionOf({ id, titles }: Section, parts: readonly ManualPart[]): string {
  if (titles.length > 0) return "";
  const path = id.replace(/\/#.*/, "/index.md").replace(/\.html#.*/, ".md");
  for (const { title, entries } of parts) {
    const question = entries.find(({ link }) => path.endsWith(link))?.description;
    if (question !== undefined) return `${title}, ${question}`;
  }
  return "";
}

/** The terms of a section's field, or of a query, which has no field. */
export function tokenize(text: string, field?: string): string[] {
  if (field?.endsWith("Terms")) return text.split(" "); // `extractField` has made these terms already

  const smallWords = new Set(
    ("a an the this that there it its i my we you your of to in on by for from with into between about as and or if " +
      "is are be do does did can should how what why when where which " +
      "am was were been has have had will would could me our they them their these those some something any " +
      "so but than then also just very really t s").split(" "),
  );

  // Lets "retry" find "Retries", "skipping" find "skips", and "deduplication" find "deduplicates".
  const stem = (word: string): string =>
    word.toLowerCase()
      .replace(/(?<=.{3})(ies|ied|y|ing|ed|es|e|(?<!s)s)$/, "")
      .replace(/(?<=.{5})(ation|at|ion|y?ment)$/, "")
      .replace(/(?<=.{2})([glnpt])\1$/, "$1");

  // Lets "idle timeout" find `idleTimeout`.
  const wordsOf = (phrase: string): string[] =>
    phrase.split(/[^\p{L}\p{N}]+|(?<=[a-z])(?=[A-Z])/u)
      .filter((word) => word !== "" && !smallWords.has(word.toLowerCase()))
      .map(stem);

  // Lets "pubsub" find "pub/sub", and "idletimeout" find `idleTimeout`.
  const compounds = text.match(/(?<![\w/-])[a-z]+[/-][a-z]+(?![\w/-])|\b[A-Za-z]*[a-z][A-Z]\w*/g) ?? [];

  // Lets `ctx.stopping` find the sections that name it, before those about a context or about stopping.
  const members = (text.match(/\b[a-z]{3,}\.[a-z]{3,}\b/gi) ?? []).map((member) => `.${member.toLowerCase()}`);

  // Lets "shut down" find "shutdown", and "logged in" find "login". Only a query needs these terms.
  const verbs = field === undefined ? [...text.matchAll(/\b([a-z]+) (back|down|in|out|over|up)\b/gi)] : [];
  const joined = verbs.map(([, verb = "", particle]) => (/(ed|ing)$/.test(verb) ? stem(verb) : verb) + particle);

  // Two neighbouring words also count as one term, in either order. Pairs from the text would double the index.
  const phrases = field === "text" || field === "titles" ? [] : text.split(/[,?]/).map(wordsOf);
  const pairs = phrases.flatMap((words) => words.slice(1).map((word, at) => `+${[words[at], word].sort().join("+")}`));

  const asOneWord = (compound: string): string => stem(compound.replace(/[/ -]/, ""));
  return [...joined.map(asOneWord), ...wordsOf(text), ...compounds.map(asOneWord), ...members, ...pairs];
}

/** Ranks the first pages that a reader needs above other teaching pages, and those above pages for special cases. */
export function boostDocument(id: string, _term: string, stored?: Partial<Section>): number {
  if (/#see-also$|\/guide\/#(?!terms$)/.test(id)) return 0.3;
  const isFigure = /\/comparison\/|\/benchmarks\.html/.test(id) && stored?.titles?.length !== 0;
  const isRare = /known_limits|runtimes_and|coming_from/.test(id) ||
    /Rare cases|,Codes\b/.test(`${stored?.titles},${stored?.title}`);
  if (isFigure || isRare) return 0.45;
  if (id.includes("/reference/")) return 0.6;
  if (/\/(recipes|sql)\/|\/troubleshooting\.html/.test(id)) return 0.7;
  return /\/(overview|install|(first_)?tutorial|actors\/(actors|typed_messages|supervision|streams))\.html/.test(id)
    ? 1.5
    : 1;
}

/** A pair adds to its words' scores, and a member outweighs them. Vague words, as `tokenize` stems them, say little. */
function boostTerm(term: string): number {
  if (term.startsWith("+")) return 0.3;
  if (term.startsWith(".")) return 5;
  const isVerb = /^(avoid|get|giv|go|happen|know|let|mak|need|put|run|see|set|support|tak|use|want|work)$/.test(term);
  return isVerb || /^(after|at|befor|each|ever|man|one|other|sam|too|up|usag|way)$/.test(term) ? 0.3 : 1;
}

/** A short word must be whole, unless the reader may still be typing it. Otherwise "work" finds every "workflow". */
function prefix(term: string, at: number, terms: readonly string[]): boolean {
  return term.length > 4 || at === terms.findLastIndex((other) => !other.startsWith("+"));
}

/** The part of MiniSearch's settings that the site changes. */
export interface SearchSettings {
  readonly options: {
    fields: string[];
    extractField: (section: Section, field: string) => Section[keyof Section];
    tokenize: typeof tokenize;
  };
  readonly searchOptions: {
    boost: Record<string, number>;
    bm25: { k: number; b: number; d: number };
    boostDocument: typeof boostDocument;
    boostTerm: typeof boostTerm;
    prefix: typeof prefix;
    fuzzy: (term: string) => number;
  };
}

/** The option `miniSearch` of VitePress, for a manual whose index has these parts. */
export function miniSearchOf(parts: readonly ManualPart[]): SearchSettings {
  // This runs only in the build, so the synonyms and the questions are part of the index, and not of the page.
  // No field may be undefined, or MiniSearch's average length of that field would depend on the order of the pages.
  function extractField(section: Section, field: string): Section[keyof Section] {
    if (field === "question") return questionOf(section, parts);
    if (field === "synonymTerms") return synonymTerms(section).join(" ");
    if (field === "everydayTitleTerms") {
      return everydayTerms(`${section.title}, ${questionOf(section, parts)}`).join(" ");
    }
    if (field === "everydayTextTerms") return everydayTerms(section.text).join(" ");
    return section[field as keyof Section];
  }
  const boost = {
    title: 3,
    titles: 1,
    text: 1.5,
    question: 3,
    synonymTerms: 3,
    everydayTitleTerms: 4,
    everydayTextTerms: 1,
  };
  return {
    options: { fields: Object.keys(boost), extractField, tokenize },
    searchOptions: {
      boost,
      // Compared with the defaults, a section gains more by repeating a word, and less by mentioning it once.
      bm25: { k: 2, b: 0.7, d: 0.25 },
      boostDocument,
      boostTerm,
      prefix,
      // Only a long word may have a typo. Otherwise "batch" finds "watch", and "query" finds "queue".
      fuzzy: (term: string): number => term.length > 5 && !/^[+.]/.test(term) ? 0.2 : 0,
    },
  };
}
