import { assertEquals, assertNotEquals } from "@std/assert";
import { needs } from "../support/permissions.ts";
import {
  checkAnchors,
  checkEntry,
  checkFirstDoc,
  checkLinks,
  checkName,
  checkPutOff,
  checkSwitchedOff,
  checkWidth,
  LINE_CHARS_MAX,
  type SourceFile,
} from "../../.tools/lint/shape.ts";
import { importRefusal, isIn, LIBRARY } from "../../.tools/lint/layers.ts";
import { isThere, readSources, readText } from "../../.tools/lint/source_tree.ts";

const isGranted = needs("read");

const sources = isGranted ? await readSources(".ts") : [];
const scripts = isGranted ? await readSources(".js") : [];
const texts = isGranted ? await readSources(".md") : [];

// What may stand in these files is what the others may not contain: they name it.
const speaksOfRules = (path: string): boolean =>
  ["tests/tidy/", ".tools/lint/", ".github/", "tests/support/permissions.ts"].some((start) => path.startsWith(start));

const TEACHING_PAGES = ["actors/", "durable_actors/", "workflows/", "sql/", "web/", "development/"]
  .concat("concepts/how_a_workflow_runs.md")
  .map((path) => `examples/guide/${path}`);
const WARNINGS_MAX = 2;

/** Too many warnings hide the plain case that a page teaches. */
function checkWarnings({ path, text }: SourceFile): string[] {
  const count = text.match(/^ *> \[!WARNING\]/gm)?.length ?? 0;
  return count > WARNINGS_MAX ? [`${path}: has ${count} warnings; move some to the reference`] : [];
}

/** Registers a test that fails with one line for each problem that `check` finds in `files`. */
function tidy(rule: string, files: readonly SourceFile[], check: (file: SourceFile) => string[]): void {
  Deno.test(`tidy: ${rule}`, () => {
    const problems = files.flatMap(check);
    if (problems.length > 0) throw new Error(`${problems.length} to put right: ${rule}\n  ${problems.join("\n  ")}`);
  });
}

tidy("files and folders are named in snake_case", sources, checkName);
tidy("entry files list the names they export, and nothing else", sources, checkEntry);
tidy("every library file starts with documentation", sources, checkFirstDoc);
tidy("no test is switched off", sources.filter(({ path }) => !speaksOfRules(path)), checkSwitchedOff);
tidy("notes on deferred work name an issue", [...sources, ...texts].filter((f) => !speaksOfRules(f.path)), checkPutOff);
tidy(`no comment and no prose is wider than ${LINE_CHARS_MAX}`, [...sources, ...scripts, ...texts], checkWidth);
tidy("links between files are not broken", texts, (file) => checkLinks(file, isThere));
tidy("links to headings are not broken", texts, (file) => checkAnchors(file, texts));
tidy(
  `no teaching page has more than ${WARNINGS_MAX} warnings`,
  texts.filter(({ path }) => isIn(path, TEACHING_PAGES)),
  checkWarnings,
);
tidy(
  "the tests of connections and their thread modules overwrite released buffers",
  sources.filter(({ path }) => isIn(path, ["tests/remote/", "tests/cluster/threads/", "tests/transparency/"])),
  ({ path, text }) => {
    const startsIsolate = path.endsWith("_test.ts") || text.includes("threadModule(");
    const isMissing = startsIsolate && !text.includes('/support/dirty_buffers.ts";');
    return isMissing ? [`${path}: import tests/support/dirty_buffers.ts`] : [];
  },
);

Deno.test("tidy: the reference has a heading, and so an anchor, for each code of the log, and the library uses each", async () => {
  const found = async (path: string, pattern: RegExp) => (await readText(path)).match(pattern)!.toSorted();
  const codes = await found("src/base/log_record.ts", /(?<=^ {2}\| ")[^"]+/gm);
  assertEquals(await found("examples/guide/reference/log.md", /(?<=^### `)[^`]+(?=`$)/gm), codes);
  const library = sources.filter(({ path }) => isIn(path, LIBRARY) && path !== "src/base/log_record.ts");
  assertEquals(codes.filter((code) => !library.some(({ text }) => text.includes(`"${code}"`))), []);
});

Deno.test("tidy: the layer rules cover every export of deno.json", async () => {
  const { name, exports } = JSON.parse(await readText("deno.json"));
  for (const [entry, file] of Object.entries<string>(exports)) {
    const path = file.slice("./".length);
    // A layer may not import itself by its public name, so the refusal tells which file the name is taken for.
    const refusal = importRefusal("proto/any.ts", name + entry.slice(".".length));
    assertEquals(refusal, `proto/ may not import ${path}`);
    assertEquals(isThere(path), true, `deno.json exports ${file}`);
  }
});

/** Registers a test that `check` objects to each of `bad`, at the line given, and to none of `good`. */
function rule(name: string, check: (file: SourceFile) => string[], bad: SourceFile[], good: SourceFile[]): void {
  Deno.test({
    name: `${name} flags the invalid samples and accepts the valid ones`,
    permissions: "none",
    fn() {
      for (const file of bad) assertNotEquals(check(file), [], `let through: ${JSON.stringify(file)}`);
      for (const file of good) assertEquals(check(file), []);
    },
  });
}

const file = (path: string, text = ""): SourceFile => ({ path, text });

rule(
  "checkName()",
  checkName,
  [
    file("src/mailBox.ts"),
    file("src/mail-box.ts"),
    file("src/_mailbox.ts"),
    file("src/Internal/cell.ts"),
    file("tests/a.test.ts"),
  ],
  [file("mod.ts"), file("src/dead_letters.ts"), file("proto/gen/envelope.d.ts"), file(".ci/a.ts")],
);

rule("checkEntry()", checkEntry, [
  file("mod.ts", `export * from "./src/actor/actor.ts";`),
  file("src/actor/spi.ts", `export const a = 1;`),
  file("src/testing/spi.ts", `import { a } from "./a.ts";\nexport { a };`),
  file("remote/mod.ts", `start();`),
], [
  file(
    "mod.ts",
    `/** Doc. @module */\n\nexport { a, type B } from "./src/a.ts";\nexport type { C } from "./src/c.ts";`,
  ),
  file("src/actor/actor.ts", `export const a = 1;`),
  file(".ci/std/async/mod.ts", `export const a = 1;`),
]);

rule("checkFirstDoc()", checkFirstDoc, [
  file("src/a.ts", `export const a = 1;`),
  file("src/a.ts", `import { b } from "./b.ts";\n\n// Not for readers.\nexport const a = b;`),
  file("src/a.ts", `import { b } from "./b.ts";\n\n/* Nor this. */\nexport const a = b;`),
], [
  file("src/a.ts", `/** One. */\nexport const a = 1;`),
  file("src/a.ts", `import { b } from "./b.ts";\n\n/** One. */\nexport const a = b;`),
  file("examples/a.ts", `export const a = 1;`),
]);

rule(
  "checkPutOff()",
  checkPutOff,
  [file("src/a.ts", "// TODO: later"), file("README.md", "FIXME(me): it")],
  [file("src/a.ts", "// TODO(#12): use the new call\nconst todo = [];")],
);

rule(
  "checkSwitchedOff()",
  checkSwitchedOff,
  [
    file("tests/a_test.ts", `Deno.test.ignore("a", () => {});`),
    file("tests/a_test.ts", `Deno.test({ name: "a", only: true, fn() {} });`),
  ],
  [file("tests/a_test.ts", `Deno.test({ name: "a", ignore: Deno.build.os === "windows", fn() {} });`)],
);

const warning = "> [!WARNING]\n> Take care.\n\n";
rule(
  "checkWarnings()",
  checkWarnings,
  [file("a.md", warning.repeat(WARNINGS_MAX + 1))],
  [file("a.md"), file("a.md", `${warning.repeat(WARNINGS_MAX)}> [!NOTE]\n> A note is not a warning.`)],
);

const wide = "w ".repeat(LINE_CHARS_MAX / 2);
rule("checkWidth()", checkWidth, [
  file("src/a.ts", `const a = 1;\n// ${wide}`),
  file("src/a.ts", `/**\n * ${wide}\n */\nconst a = 1;`),
  file("src/a.ts", `call("${wide}"); // Beside code.`),
  file("tests/a_test.ts", `/* a\n ${wide}\n*/`),
  file("page/a.js", `// ${wide}`),
  file("README.md", `${wide}w`),
  file("README.md", `\`\`\`ts\na();\n\`\`\`\n\n${wide}w`),
], [
  file("src/a.ts", `// ${wide.slice(0, -3)}`),
  file("src/a.ts", `// ${"🎬".repeat(LINE_CHARS_MAX - 3)}`),
  file("src/a.ts", `call("${wide}"); call("// ${wide}"); call(\`\n// ${wide}\n\`);`),
  file("src/a.ts", `// See https://example.com/${"w".repeat(LINE_CHARS_MAX)}`),
  file("README.md", `${wide}\n| ${wide} |\n\`\`\`ts\n${wide}w\n\`\`\`\n- [${wide}](tests/a_test.ts)\n`),
]);

rule("checkLinks()", (source) => checkLinks(source, (path) => path === "src/a.ts"), [
  file("README.md", "[a](src/b.ts)"),
  file(".github/A.md", "[a](src/a.ts)"),
  file("README.md", "[a]: src/b.ts"),
], [
  file("README.md", "[a](src/a.ts) [b](https://example.com/b)"),
  file(".github/A.md", "[a](../src/a.ts#L3)"),
]);

const pages = [
  file("README.md", "# Cinema"),
  file("guide/README.md", "# The manual"),
  file("guide/a.md", "# Next.js, `ask` and [more](b.md)\n\n## Steps\n\n## Steps\n\n```sh\n# a comment\n```"),
];
rule("checkAnchors()", (source) => checkAnchors(source, pages), [
  file("guide/b.md", "[a](a.md#step)"),
  file("guide/b.md", "[a](a.md#Steps)"),
  file("guide/b.md", "[a](a.md#steps-2)"),
  file("guide/b.md", "[a](a.md#a-comment)"),
  file("guide/b.md", "[a]: a.md#step"),
  file("guide/b.md", "# Here\n\n[a](#steps)"),
  file("guide/b.md", "[a](../#the-manual)"),
  file("b.md", "[a](guide#cinema)"),
  file("b.md", "[a](guide/#cinema)"),
], [
  file("guide/b.md", "[a](a.md) [b](a.md#steps) [c](a.md#steps-1) [d](a.md#nextjs-ask-and-more) [e](../#cinema)"),
  file("b.md", "# Here\n\n[a](#here) [b](guide#the-manual) [c](src/a.ts#L3) [d](https://example.com/a.md#b)"),
]);
