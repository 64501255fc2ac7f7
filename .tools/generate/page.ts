/**
 * Makes `src/observer/gen/assets.ts` from `src/observer/page/`: the observer's page as three texts, so that the
 * package reads no file to serve it.
 *
 * `deno task generate page` writes the file. With `--check`, as in the gate, it only compares it with what is there, so
 * that nobody changes one and forgets the other.
 *
 * @module
 */

import { basename } from "node:path";
import { rollup } from "../rollup.ts";

const PAGE = "src/observer/page";
const TARGET = "src/observer/gen/assets.ts";
const ENTRY = "main.js";
/** The style sheets, in the order of the cascade. */
const STYLES = [
  "tokens.css",
  "base.css",
  "header.css",
  "figures.css",
  "tree.css",
  "details.css",
  "side.css",
  "views.css",
  "timeline.css",
  "layout.css",
  "forced_colors.css",
  "print.css",
];

/** Reads a part of the page. */
async function read(path: string): Promise<string> {
  const text = await Deno.readTextFile(`${PAGE}/${path}`);
  return text.replaceAll("\r\n", "\n");
}

/** The modules of the page as one, each below its name. */
async function joinScript(): Promise<string> {
  const transform = (code: string, path: string) =>
    `// ${basename(path)}\n${code.replaceAll("\r\n", "\n").replace("// @ts-check\n", "")}`;
  const plugins = [{ name: "headings", transform }];
  const bundle = await rollup({ input: `${PAGE}/script/${ENTRY}`, treeshake: false, plugins });
  const { output: [{ code }] } = await bundle.generate({ format: "es" });
  return code;
}

/** A text as a template literal. */
function quote(text: string): string {
  return `\`${text.replaceAll(/[\\`]|\$\{/g, "\\$&")}\``;
}

async function generate(): Promise<string> {
  const script = await joinScript();
  const styles = await Promise.all(STYLES.map((name) => read(`style/${name}`)));
  const assets = {
    "index.html": { type: "text/html; charset=utf-8", text: await read("index.html") },
    "observer.css": { type: "text/css; charset=utf-8", text: styles.join("\n") },
    "observer.js": { type: "text/javascript; charset=utf-8", text: script },
  };
  const entries = Object.entries(assets).map(([name, { type, text }]) =>
    `  "${name}": {\n    type: "${type}",\n    text: ${quote(text)},\n  },\n`
  );
  return `/**
 * The observer's page. Generated from \`${PAGE}/\` by \`deno task generate page\`. Do not edit.
 * @module
 */

/** What the page is made of, by the name that it is asked for. */
export const ASSETS: Readonly<
  Record<"index.html" | "observer.css" | "observer.js", { readonly type: string; readonly text: string }>
> = {
${entries.join("")}};
`;
}

const generated = await generate();
if (Deno.args.includes("--check")) {
  const current = await Deno.readTextFile(TARGET).catch(() => "");
  if (current !== generated) {
    console.error(`${TARGET} is not what ${PAGE}/ says: run deno task generate page`);
    Deno.exitCode = 1;
  }
} else {
  await Deno.writeTextFile(TARGET, generated);
  console.log(`Wrote ${TARGET}`);
}
