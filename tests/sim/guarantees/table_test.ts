import { assertEquals } from "@std/assert";
import { isThere, readText } from "../../../.tools/lint/source_tree.ts";
import { needs } from "../../support/permissions.ts";
import { CHECKERS } from "./checkers.ts";
import { OTHER_PARAGRAPHS, TABLE } from "./table.ts";
import { FLEET_LAWS } from "./world/fleet.ts";

needs("read");

const PAGE = "examples/guide/concepts/guarantees.md";

/** A text in one line, without the stars that start the lines of a comment. */
function unwrapped(text: string): string {
  return text.replaceAll(/\s*\n\s*(?:\* )?/g, " ").trim();
}

function withoutLinks(markdown: string): string {
  return markdown.replaceAll(/\[([^\]]*)\]\([^)]*\)/g, "$1");
}

/** The promises with their nested exceptions, the paragraphs, and the rows of a table, each in one line. */
function passagesOf(page: string): string[] {
  const blocks = withoutLinks(page).split(/\n{2,}/).filter((block) => !block.startsWith("#"));
  const partsOf = (block: string) => block.startsWith("|") ? block.split("\n").slice(2) : block.split(/^- /m);
  return blocks.flatMap(partsOf).map(unwrapped).filter((passage) => passage !== "");
}

const quotations = [...TABLE.map(({ says }) => says), ...OTHER_PARAGRAPHS];
const namedLaws = new Set(TABLE.flatMap(({ laws = [] }) => laws));

Deno.test("each guarantee of the manual has a row in the table of guarantees", async () => {
  const passages = passagesOf(await readText(PAGE));
  const withoutRow = passages.filter((passage) => !quotations.some((words) => passage.includes(words)));
  assertEquals(withoutRow, [], "Add a row for each of these to tests/sim/guarantees/table.ts");
});

Deno.test("each row of the table of guarantees quotes exactly one passage of the manual", async () => {
  const passages = passagesOf(await readText(PAGE));
  const unclear = quotations.filter((words) => passages.filter((passage) => passage.includes(words)).length !== 1);
  assertEquals(unclear, [], `Update these quotations of ${PAGE} in tests/sim/guarantees/table.ts`);
});

Deno.test("each row of the table of guarantees names a law, or gives a reason", () => {
  const bare = TABLE.filter(({ laws = [], elsewhere, reason }) => laws.length === 0 && !elsewhere && !reason);
  assertEquals(bare, []);
});

Deno.test("the table of guarantees names only laws that a checker has", () => {
  const declared = new Set(CHECKERS.flatMap(({ name, laws }) => Object.keys(laws).map((law) => `${name}: ${law}`)));
  assertEquals([...namedLaws.difference(declared)], []);
});

Deno.test("each law of a checker stands behind a guarantee in the table", () => {
  const ownLaws = CHECKERS.flatMap(({ name, laws }) =>
    Object.keys(laws).filter((law) => !(law in FLEET_LAWS)).map((law) => `${name}: ${law}`)
  );
  assertEquals(ownLaws.filter((law) => !namedLaws.has(law)), []);
});

Deno.test("the other tests that the table of guarantees names exist, and state their laws", async () => {
  const missing = TABLE.flatMap(({ tests = [] }) => tests).filter((path) => !isThere(path));
  for (const [path, words] of TABLE.flatMap(({ elsewhere = {} }) => Object.entries(elsewhere))) {
    if (!unwrapped(await readText(path)).includes(words)) missing.push(`${path}: ${words}`);
  }
  assertEquals(missing, []);
});

Deno.test("each excuse of a checker is an exception that the page of guarantees names", async () => {
  const page = unwrapped(await readText(PAGE));
  const isNamed = (words: string) => page.includes(words) || withoutLinks(page).includes(words);
  const unnamed = CHECKERS.flatMap(({ name, excuses }) =>
    Object.entries(excuses).filter(([, words]) => !isNamed(words)).map(([excuse, words]) => ({ name, excuse, words }))
  );
  assertEquals(unnamed, [], `Name each exception in ${PAGE}, or update the words that its excuse quotes`);
});

Deno.test("the checkers have only the excuses that are counted here", () => {
  const counts = CHECKERS.map(({ name, excuses }) => [name, Object.keys(excuses).length]);
  assertEquals(Object.fromEntries(counts), {
    cycles: 0,
    durable_actors: 5,
    ends: 4,
    local: 5,
    members: 5,
    messages: 10,
    pages: 4,
    queues: 0,
    repairs: 2,
    resends: 1,
    schedules: 0,
    workflows: 0,
  }, "An excuse weakens a guarantee. Raise a count only if no fix of the library is harmless");
});
