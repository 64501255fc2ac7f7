// The parts of the website's build that need no VitePress. `deno task test:slow site` tests the built site.

import { assertEquals, assertThrows } from "@std/assert";
import { correctPage } from "../../.tools/site/api.ts";
import { parseRoots } from "../../.tools/site/arguments.ts";
import {
  anchorOf,
  introductionOf,
  isRunnable,
  llmsText,
  partsOf,
  resolveLinks,
  unlistedPages,
  withCloneUrl,
} from "../../.tools/site/manual.ts";
import { consoleOf } from "../../.tools/site/runner/console.ts";
import { formatLine } from "../../.tools/site/runner/format.ts";
import { test } from "../support/pure.ts";

const ROOTS = { site: "https://site.example/cinema/", files: "https://git.example/cinema/blob/HEAD/" };

const INDEX = `# The manual

Begin with [Install](install.md).

## Actors

- [Actors](actors/actors.md): how to write an actor, and how to
  [stop](actors/stop.md) it.
- [Examples](../README.md): whole programs.

## Terms

| [mailbox](terms.md) | a queue |
`;

test("parseRoots() accepts the two URLs with or without a final slash or .git", () => {
  assertEquals(parseRoots(["https://git.example/cinema", "https://site.example/cinema"]), ROOTS);
  assertEquals(parseRoots(["https://git.example/cinema.git", "https://site.example/cinema/"]), ROOTS);
});

test("parseRoots() refuses anything but two plain HTTP URLs", () => {
  const good = "https://git.example/cinema";
  const bad = [
    "--help",
    "git@git.example:cinema.git",
    "file:///a",
    `${good}?a`,
    `${good}#a`,
    "https://a:b@git.example/",
  ];
  for (const args of [[], [good], [good, good, good], ...bad.flatMap((url) => [[url, good], [good, url]])]) {
    assertEquals(parseRoots(args), undefined, args.join(" "));
  }
});

test("resolveLinks() leads links to pages and pictures to the site, and other files to the repository", () => {
  const { site, files } = ROOTS;
  const expected = {
    "[a](streams.md#pipes)": `[a](${site}guide/actors/streams.md#pipes)`,
    "[a](../README.md#terms)": `[a](${site}guide/index.md#terms)`,
    "[a](../)": `[a](${site}guide/index.md)`,
    "[a](../../../README.md)": `[a](${site}overview.md)`,
    "[a](../../chat)": `[a](${files}examples/chat)`,
    "[a]: ../../../bench/README.md#method": `[a]: ${site}benchmarks.md#method`,
    "[a](../../../bench/features/README.md)": `[a](${site}comparison/index.md)`,
    "[a](../../../bench/figures/actors.md)": `[a](${files}bench/figures/actors.md)`,
    '<img src="../../../.github/pictures/a.svg">': `<img src="${site}pictures/a.svg">`,
  };
  for (const [text, resolved] of Object.entries(expected)) {
    assertEquals(resolveLinks({ path: "examples/guide/actors/actors.md", text }, ROOTS), resolved);
  }
});

test("resolveLinks() leaves absolute links, anchors and code blocks as they are", () => {
  const text = '[a](https://other.example/a.md) [b](#here)\n\n```ts\nhandlers[0](event);\n<img src="a.png">\n```\n';
  assertEquals(resolveLinks({ path: "README.md", text }, ROOTS), text);
});

test("withCloneUrl() fills in the repository's URL, except in a preview", () => {
  const text = "URL=https://…/cinema.git";
  assertEquals(withCloneUrl(text, ROOTS), "URL=https://git.example/cinema.git");
  assertEquals(withCloneUrl(text, { ...ROOTS, files: "http://127.0.0.1:8000/repository/" }), text);
});

test("llms.txt has the index's parts, with items that wrap, and without a section that has no list", () => {
  assertEquals(
    llmsText("An actor library.", partsOf(INDEX)),
    `# Cinema

> An actor library.

## Actors

- [Actors](actors/actors.md): how to write an actor, and how to [stop](actors/stop.md) it.
- [Examples](../README.md): whole programs.
`,
  );
});

test("unlistedPages() finds the site's pages that have no item in the index, even if it links to them", () => {
  const pages = ["README.md", "install.md", "actors/actors.md", "actors/stop.md"].map((page) =>
    `examples/guide/${page}`
  );
  assertEquals(unlistedPages(INDEX, [...pages, "README.md", "tests/README.md"]), [
    "examples/guide/install.md",
    "examples/guide/actors/stop.md",
    "README.md",
  ]);
});

test("introductionOf() takes the README's first sentence and first program, and throws without a program", () => {
  const start = "# Cinema\n\nActors for\nNode.js and Deno. More text.\n\n```sh\nrun\n```\n\n";
  assertEquals(introductionOf(start + "```ts\none();\n```\n\n```ts\ntwo();\n```\n"), {
    summary: "Actors for Node.js and Deno.",
    program: "```ts\none();\n```",
  });
  assertThrows(() => introductionOf(start), Error, "README.md");
});

test("isRunnable() accepts only whole programs that need nothing but ordinary actors", () => {
  const program = `import { ActorSystem } from "@cinema/cinema";\nconst system = new ActorSystem();\n`;
  const additions = {
    "": true,
    'import { delay } from "@std/async";': false,
    "// Unlike Deno.exit(), this waits.": true,
    'import { ClusterNode } from "@cinema/cinema/cluster";': false,
    'import "./setup.ts";': false,
    'await import("node:fs");': false,
    "Deno.listen({ port: 0 });": false,
    "process.exit();": false,
    "withMeta({}, main);": false,
    "if (import.meta.main) main();": false,
  };
  for (const [line, expected] of Object.entries(additions)) {
    assertEquals(isRunnable("ts", program + line), expected, line);
  }
  assertEquals(isRunnable("ts ignore", program), false);
  assertEquals(isRunnable("ts", "class Counter extends MethodActor {}"), false);
});

test("anchorOf() makes the anchors of GitHub", () => {
  assertEquals(anchorOf("1. entities.host(kind, options)"), "1-entitieshostkind-options");
  assertEquals(anchorOf("Pub/sub & clean-up in café_2"), "pubsub--clean-up-in-café_2");
});

test("correctPage() corrects the imports of entry points, and drops only links to missing type parameters", () => {
  const manifest = { name: "@cinema/cinema", exports: { ".": "./mod.ts", "./durable": "./durable/mod.ts" } };
  const imports = (...names: string[]): string => names.map((name) => `from &quot;${name}&quot;`).join();
  assertEquals(
    correctPage(imports(".", "durable", "postgres"), manifest),
    imports("@cinema/cinema", "@cinema/cinema/durable", "postgres"),
  );
  const valid = `<p id="type_param_t"><a href="#type_param_t">`;
  assertEquals(correctPage(`${valid}<a href="#type_param_u"><a href="b#type_param_t">`, manifest), `${valid}<a><a>`);
});

test("formatLine() prints short values as Deno does", () => {
  class Point {
    x = 1;
  }
  const values = [
    [1, "a", null, undefined, 2n, [], {}],
    { name: "Ada", "two words": { deep: [true] } },
    new Point(),
    new Map([["a", new Set([1])]]),
    new Uint8Array([1, 2]),
    new Date(0),
  ];
  for (const value of values) assertEquals(formatLine([value]), Deno.inspect(value));
  assertEquals(formatLine(["%s has", "Ada", 2, new RangeError("wrong")]), "Ada has 2 RangeError: wrong");
});

test("formatLine() fills in each format specifier as Deno does", () => {
  const format = "%s %d %i %f %o %O %cred 100%% %s";
  assertEquals(
    formatLine([format, 1, 1.5, "2.7", "3.5", "a", { b: 1 }, "color: red"]),
    '1 1 2 3.5 "a" { b: 1 } red 100% %s',
  );
  assertEquals(formatLine(["100%%"]), "100%%");
});

test("the console of a program shows tables, groups, counts and failed assertions", () => {
  const lines: string[] = [];
  const page = consoleOf((kind, text) => lines.push(...text.split("\n").map((line) => `${kind} ${line}`)));
  page.table([{ item: "tea", count: 2 }, 5], ["item"]);
  page.group("Cart");
  page.dir({ item: "tea" });
  page.groupEnd();
  page.count();
  page.assert(true, "holds");
  page.assert(false, "%d left", 0);
  assertEquals(lines, [
    "output ┌───────┬───────┬────────┐",
    "output │ (idx) │ item  │ Values │",
    "output ├───────┼───────┼────────┤",
    'output │ 0     │ "tea" │        │',
    "output │ 1     │       │ 5      │",
    "output └───────┴───────┴────────┘",
    "output Cart",
    'output   { item: "tea" }',
    "output default: 1",
    "error Assertion failed: 0 left",
  ]);
});

test("formatLine() ends on a value that contains itself", () => {
  const loop: unknown[] = [];
  loop.push(loop);
  assertEquals(formatLine([loop]), "[ [ [ [ [ [Array] ] ] ] ] ]");
});
