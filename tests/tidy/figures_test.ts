// The README repeats headline figures, whose home is a page of the benchmarks. This keeps the copies from drifting.

import { assertEquals, assertGreater } from "@std/assert";
import { readText } from "../../.tools/lint/source_tree.ts";
import { needs } from "../support/permissions.ts";

needs("read");

const NUMBER = /\d+(?:[.,]\d+)*/g;
const MEASUREMENT = /\d(?:×|\s+(?:[KM]B|bytes|[nµm]?s|times)\b)/;
const BENCHMARK_LINK = /\]\((bench\/[^)#]+)#([^)]+)\)/g;

/** Splits a page into paragraphs and list items. A list or a table without links belongs to its introduction. */
function passagesOf(page: string): string[] {
  const passages: string[] = [];
  for (const block of page.replaceAll(/^```[^]*?^```$/gm, "").split(/\n\n|\n(?=- )/)) {
    const isContinuation = /^[-|] /.test(block) && !block.includes("](");
    passages.push(isContinuation ? `${passages.pop()}\n${block}` : block);
  }
  return passages;
}

/** Returns the text between a heading and the next one. */
function sectionOf(page: string, anchor: string): string {
  const anchorOf = (section: string) => section.split("\n")[0]!.toLowerCase().replaceAll(" ", "-");
  return page.split(/^#+ /m).find((section) => anchorOf(section) === anchor) ?? "";
}

function numbersIn(text: string): string[] {
  return text.replaceAll(/\]\([^)]*\)/g, "").match(NUMBER) ?? [];
}

/** Returns the numbers of a passage that none of its linked sections of the benchmarks has. */
async function missingFrom(passage: string): Promise<string[]> {
  const found = new Set<string>();
  for (const [, path, anchor] of passage.matchAll(BENCHMARK_LINK)) {
    for (const number of numbersIn(sectionOf(await readText(path!), anchor!))) found.add(number);
  }
  return numbersIn(passage).filter((number) => !found.has(number));
}

Deno.test("each figure of the README is in the section of the benchmarks that it links", async () => {
  const passages = passagesOf(await readText("README.md"))
    .filter((passage) => MEASUREMENT.test(passage) || passage.search(BENCHMARK_LINK) >= 0);
  assertGreater(passages.length, 0);
  for (const passage of passages) {
    assertEquals(await missingFrom(passage), [], `No linked section has these figures of:\n${passage}`);
  }
});
