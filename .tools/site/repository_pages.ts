/**
 * Shows the clone's files in the preview, where the published site links to GitHub: Markdown as a page, a folder as a
 * list with its README, and other files as text.
 *
 * @module
 */

import { readdir } from "node:fs/promises";
import { join, relative, sep } from "node:path";
import MarkdownIt from "markdown-it";
import { ROOT } from "../lint/source_tree.ts";
import { anchorOf } from "./manual.ts";
import { contentTypeOf, findFile } from "./static_files.ts";

const CLONE = await Deno.realPath(ROOT);

/** Names such as `.git` and `.env` may hold secrets, and the other two are not the project's files. */
const HIDDEN = /^(\.(?!(ci|github|tools)$)|(data|node_modules)$)/i;

/** Following the manual in a clone leaves keys, logs and databases there, which other local users must not read. */
const PRIVATE = /\.(env|key|pem|log|(db|sqlite)(-\w+)?)$/i;

/** A file of the clone may contain HTML, but must not run a script that could read the other files. */
const NO_SCRIPTS = { "content-security-policy": "script-src 'none'" };

const HEAD = `<!doctype html><meta name="viewport" content="width=device-width"><link rel="icon" href="/icon.svg">
<style>
  html { color-scheme: light dark; font: 16px/1.6 system-ui; max-width: 1000px; margin: auto; padding: 16px }
  pre, table { display: block; overflow-x: auto; border-collapse: collapse }
  pre, th, td { border: 1px solid #8885; padding: 6px 12px }
  img { max-width: 100% }
</style>
<a href="/guide/">Back to the manual</a>`;

const md = new MarkdownIt({ html: true });

function isHidden(name: string): boolean {
  return HIDDEN.test(name) || PRIVATE.test(name);
}

function pageOf(markdown: string): Response {
  const tokens = md.parse(markdown, {});
  const repeats = new Map<string, number>();
  for (const [at, token] of tokens.entries()) {
    if (token.type !== "heading_open") continue;
    const anchor = anchorOf(tokens[at + 1]!.children!.map(({ content }) => content).join(""));
    const count = repeats.get(anchor) ?? 0;
    repeats.set(anchor, count + 1);
    token.attrSet("id", count === 0 ? anchor : `${anchor}-${count}`);
  }
  const headers = { ...NO_SCRIPTS, "content-type": contentTypeOf("page.html") };
  return new Response(HEAD + md.renderer.render(tokens, md.options, {}), { headers });
}

/** Responds with the file or folder at `path` of the clone. */
export async function repositoryResponse(path: string): Promise<Response> {
  const found = await findFile(CLONE, path);
  if (found === undefined || relative(CLONE, found.file).split(sep).some(isHidden)) {
    return new Response("Not found", { status: 404 });
  }
  const { file, isFolder } = found;
  if (!isFolder) {
    if (file.endsWith(".md")) return pageOf(await Deno.readTextFile(file));
    const type = contentTypeOf(file.endsWith(".svg") ? file : "source.txt");
    return new Response(await Deno.readFile(file), { headers: { ...NO_SCRIPTS, "content-type": type } });
  }
  // The relative links of a folder's page need the slash.
  if (/[^/]$/.test(path)) return new Response(null, { status: 302, headers: { location: `/repository/${path}/` } });
  const names = (await readdir(file)).filter((name) => !isHidden(name)).sort();
  const items = names.map((name) =>
    `<li><a href="${encodeURIComponent(name)}"><code>${md.utils.escapeHtml(name)}</code></a></li>`
  );
  const readme = names.includes("README.md") ? await Deno.readTextFile(join(file, "README.md")) : "";
  return pageOf(`<ul>${items.join("")}</ul>\n\n${readme}`);
}
