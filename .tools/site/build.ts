/**
 * Builds the site. VitePress runs on copies of the pages, so the Markdown needs no front matter and keeps its paths.
 *
 * @module
 */

import { cp, mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { build } from "vitepress";
import type { SourceFile } from "../lint/shape.ts";
import { readSources, readText, ROOT } from "../lint/source_tree.ts";
import { buildApi, type Manifest, runDeno } from "./api.ts";
import type { Roots } from "./arguments.ts";
import {
  INDEX,
  introductionOf,
  llmsText,
  type ManualPart,
  partsOf,
  resolveLinks,
  sitePath,
  withCloneUrl,
} from "./manual.ts";

/** What the build passes to `.vitepress/config.ts`, through `dist/settings.json`. */
export interface SiteSettings extends Roots {
  readonly summary: string;
  readonly parts: readonly ManualPart[];
  /** The public names of each entry point, such as `mod.ts`, and their pages below `api/`. */
  readonly apiPages: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

const DIST = join(import.meta.dirname!, "dist");
const PAGES = join(DIST, "pages");
/** VitePress copies this folder into the site as it is. */
const PUBLIC = join(PAGES, "public");

async function write(path: string, text: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, text);
}

/** Git may check files out with the line ends of Windows. */
async function readPage(path: string): Promise<SourceFile> {
  return { path, text: (await readText(path)).replaceAll("\r\n", "\n") };
}

async function findApiPages(): Promise<SiteSettings["apiPages"]> {
  const { exports }: Manifest = JSON.parse(await readText("deno.json"));
  const pages: Record<string, Record<string, string>> = {};
  for (const [entry, path] of Object.entries(exports).filter(([, path]) => path.endsWith("/mod.ts"))) {
    const folder = `${entry}/~/`.slice("./".length);
    const files = (await readdir(join(PUBLIC, "api", folder))).filter((file) => /^\w+\.html$/.test(file));
    pages[path.slice("./".length)] = Object.fromEntries(files.map((file) => [file.split(".")[0], folder + file]));
  }
  return pages;
}

/** Writes each page twice: for VitePress, and as Markdown with absolute links, which `llms.txt` lists. */
async function writePages(roots: Roots): Promise<void> {
  const fromBase = { ...roots, site: "/" };
  for (const { path } of await readSources(".md")) {
    const target = sitePath(path);
    if (target === undefined) continue;
    const page = { path, text: withCloneUrl((await readPage(path)).text, roots) };
    await write(join(PAGES, target), resolveLinks(page, fromBase));
    await write(join(DIST, "text", target), resolveLinks(page, roots));
  }
  const { summary, program } = introductionOf((await readPage("README.md")).text);
  const home = resolveLinks(await readPage(".tools/site/home.md"), fromBase)
    .replace("<!-- the README's first sentence -->", () => summary)
    .replace("<!-- the README's first program -->", () => program);
  await write(join(PAGES, "index.md"), home);

  const index = await readPage(INDEX);
  await write(join(DIST, "text/llms.txt"), llmsText(summary, partsOf(resolveLinks(index, roots))));
  const parts = partsOf(resolveLinks(index, fromBase));
  const settings: SiteSettings = { ...roots, summary, parts, apiPages: await findApiPages() };
  await write(join(DIST, "settings.json"), JSON.stringify(settings));
}

/** Builds the site into the folder `name` of `dist/`, and returns that folder's path. */
export async function buildSite(name: string, roots: Roots): Promise<string> {
  const outDir = join(DIST, name);
  for (const folder of [PAGES, join(DIST, "text"), outDir]) await rm(folder, { recursive: true, force: true });
  await cp(new URL("public", import.meta.url), PUBLIC, { recursive: true });
  await cp(new URL(".github/pictures", ROOT), join(PUBLIC, "pictures"), { recursive: true });
  await cp(new URL("node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js", import.meta.url), join(PUBLIC, "mermaid.js"));

  console.log("[1/3] Building the API reference");
  await buildApi(join(PUBLIC, "api"), roots);

  console.log("[2/3] Bundling the library for the Run button");
  const flags = ["--quiet", "--minify", "--keep-names", "--platform=browser", "--config=.tools/site/deno.json"];
  await runDeno("bundle", ...flags, `--output=${join(PUBLIC, "runner.js")}`, ".tools/site/runner/worker.ts");

  console.log("[3/3] Building the manual, which takes up to a minute");
  await writePages(roots);
  await build(import.meta.dirname, { outDir });
  // In the public folder, VitePress would take these files for pages.
  await cp(join(DIST, "text"), outDir, { recursive: true });
  return outDir;
}
