// The terms and synonyms of the website's search. `deno task test:slow site` searches the built site.

import { assert, assertEquals } from "@std/assert";
import { readText } from "../../.tools/lint/source_tree.ts";
import { namesOf } from "../../.tools/site/api_names.ts";
import { anchorOf } from "../../.tools/site/manual.ts";
import { findNames, parseNameQuery } from "../../.tools/site/name_query.ts";
import { boostDocument, miniSearchOf, type Section, tokenize } from "../../.tools/site/search.ts";
import { SECTION_SYNONYMS, WORD_SYNONYMS } from "../../.tools/site/synonyms.ts";
import { needs } from "../support/permissions.ts";
import { test } from "../support/pure.ts";

needs("read");

const MINI_SEARCH = miniSearchOf([
  {
    title: "Workflows",
    entries: [{ title: "Queues", link: "/guide/workflows/queues.md", description: "How many jobs?" }],
  },
]);

Deno.test("each section in the table of synonyms is a heading of the manual", async () => {
  const missing: string[] = [];
  for (const [page, sections] of Object.entries(SECTION_SYNONYMS)) {
    const headings = (await readText(`examples/guide/${page}.md`)).match(/(?<=^#+ ).+/gm) ?? [];
    const anchors = headings.map(anchorOf);
    missing.push(...Object.keys(sections).filter((anchor) => !anchors.includes(anchor)).map((at) => `${page}#${at}`));
  }
  assertEquals(missing, [], "Correct these anchors in .tools/site/synonyms.ts");
});

test("a section is indexed with its synonyms under any base path, and keeps its list of headings", () => {
  const { extractField } = MINI_SEARCH.options;
  for (const base of ["/", "/cinema/", "/guide/"]) {
    const section = {
      id: `${base}guide/workflows/queues.html#a-mutex`,
      title: "A mutex",
      titles: ["Queues"],
      text: "",
    };
    const terms = tokenize(extractField(section, "synonymTerms") as string, "synonymTerms");
    assertEquals(terms, tokenize(SECTION_SYNONYMS["workflows/queues"]!["a-mutex"]!));
    assertEquals(extractField(section, "titles"), ["Queues"]);
  }
});

test("the synonyms of a section do not repeat the terms of its heading", () => {
  const section = { id: "/guide/workflows/queues.html#pause-a-queue", title: "Pause a queue", titles: [], text: "" };
  assertEquals(MINI_SEARCH.options.extractField(section, "synonymTerms"), "resum +queu+resum");
});

test("only the first section of a page is indexed with the question that the index asks about it", () => {
  const question = (page: string, ...titles: string[]) =>
    MINI_SEARCH.options.extractField({ id: `/cinema/guide/${page}.html#a`, title: "A", titles, text: "" }, "question");
  assertEquals(question("workflows/queues"), "Workflows, How many jobs?");
  assertEquals(question("workflows/queues", "Queues"), "");
  assertEquals(question("workflows/versions"), "");
});

test("small words are not terms", () => {
  assertEquals(tokenize("How can I set it for a call?"), tokenize("set call"));
});

test("a heading, a page's question and a text gain the everyday words for their whole words, with any ending", () => {
  const terms = (field: string, changes: Partial<Section>) =>
    MINI_SEARCH.options.extractField({ id: "/overview.html#a", title: "A", titles: [], text: "", ...changes }, field);
  assertEquals(terms("everydayTitleTerms", { title: "Cancelling jobs" }), "abort task");
  assertEquals(terms("everydayTitleTerms", { id: "/guide/workflows/queues.html#a" }), "task");
  assertEquals(terms("everydayTitleTerms", { title: "A factory" }), "");
  assertEquals(terms("everydayTextTerms", { text: "It needs memory." }), "ram");
  assertEquals(terms("everydayTextTerms", { text: "It needs memory (RAM)." }), "");
});

test("each of the manual's words in the table of everyday words is a term of its own", () => {
  const words = Object.keys(WORD_SYNONYMS);
  assertEquals(new Set(words.flatMap((word) => tokenize(word))).size, words.length);
});

test("a text has every term of a query that differs in its endings or its spelling of compounds", () => {
  const texts = {
    "retry": "Retries",
    "skipping": "skips",
    "deduplication": "deduplicates",
    "cancellation": "Cancel",
    "deployment": "Deploy",
    "pubsub": "pub/sub",
    "printer": "AddrOf<Printer>",
    "idle timeout": "idleTimeout",
    "idletimeout": "idleTimeout",
    "workflow cancellation": "Cancel a workflow",
  };
  for (const [query, text] of Object.entries(texts)) {
    assertEquals(tokenize(query).filter((term) => !tokenize(text, "title").includes(term)), [], query);
  }
});

test("a query with a verb and its particle also has their noun as a term", () => {
  const nouns = { "how to shut down cleanly": "Shutdown", "logged in": "Logins", "Roll back a release": "rollbacks" };
  for (const [query, noun] of Object.entries(nouns)) assert(tokenize(query).includes(tokenize(noun)[0]!), query);
});

test("neighbouring words form a term in a heading, but not across a comma or in the text", () => {
  const pairs = (field: string): string[] => tokenize("job id, task", field).filter((term) => term.startsWith("+"));
  assertEquals(pairs("title"), ["+id+job"]);
  assertEquals(pairs("text"), []);
});

test("the first pages rank above other teaching, troubleshooting, the reference, rare cases and links", () => {
  const boost = (path: string, ...titles: string[]): number => boostDocument(`/guide/${path}`, "", { titles });
  const boosts = [
    boost("actors/actors.html#timers"),
    boost("workflows/queues.html#a-mutex"),
    boost("production/troubleshooting.html#memory-grows"),
    boost("reference/actors.html#timers"),
    boost("reference/actors.html#method-decorators", "Rare cases"),
    boost("actors/actors.html#see-also"),
  ];
  assert(boosts.slice(1).every((value, at) => value < boosts[at]!), boosts.join());
  assertEquals(boost("reference/log.html#state-lost", "Reference: the log and events", "Codes"), boosts[4]);
});

test("a member has the page of its nearest owner unless it has its own, and the first sentence of its comment", () => {
  const jsDoc = { doc: "Limits {@linkcode Queue.start} to\n`max` jobs. More text." };
  const limit = { name: "limit", jsDoc, tsType: { value: [{ properties: [{ name: "per" }, { name: "per" }] }] } };
  const hidden = [{ name: "~types" }, { name: "inner", accessibility: "private" }];
  const declaration = { jsDoc: {}, def: { properties: [limit, ...hidden], methods: [{ name: "start" }] } };
  const pages = ["~/Queue.html", "~/Queue.prototype.limit.html"];
  assertEquals(namesOf([{ name: "Queue", declarations: [declaration] }], "~/", (page) => pages.includes(page)), [
    { name: "Queue", page: pages[0], summary: "" },
    { name: "Queue.limit", page: pages[1], summary: "Limits Queue.start to max jobs." },
    { name: "Queue.limit.per", page: pages[1], summary: "" },
    { name: "Queue.start", page: pages[0], summary: "" },
  ]);
});

test("a search for a name finds it in each owner, and first in the owner that it suggests", () => {
  const names = ["ActorSystem.stop", "Context.stop", "Context.stopping"].map((name) => ({
    name,
    page: "",
    summary: "",
  }));
  const find = (text: string): string[] => findNames(names, parseNameQuery(text)!).map(({ name }) => name);
  for (const text of ["ctx.stop", " `this.ctx.stop()` ", "Context.prototype.stop"]) {
    assertEquals(find(text), ["Context.stop", "ActorSystem.stop"], text);
  }
  for (const text of ["STOP", "system.stop(addr)", "mine.stop"]) {
    assertEquals(find(text), ["ActorSystem.stop", "Context.stop"], text);
  }
  for (const text of ["", "ctx.", "stop an actor"]) assertEquals(parseNameQuery(text), undefined, text);
});

test("the functions that run in the browser work as copies of their text", () => {
  const copyOf = <F>(original: F): F => new Function(`return ${original}`)();
  const { boostTerm, fuzzy, prefix } = MINI_SEARCH.searchOptions;
  assertEquals(copyOf(tokenize)("maxRetries of jobs"), tokenize("maxRetries of jobs"));
  assertEquals(copyOf(boostDocument)("/guide/rules.html#actors", ""), 1);
  assertEquals(["batch", "supervisor", "+id+job"].map(copyOf(fuzzy)), [0, 0.2, 0]);
  assertEquals(tokenize("making queues").map(copyOf(boostTerm)), [0.3, 1, 0.3]);
  assertEquals(tokenize("work postgres que").slice(0, 3).map(copyOf(prefix)), [false, true, true]);
});
