/**
 * How the site renders the manual's Markdown.
 *
 * @module
 */

import type { MarkdownRenderer } from "vitepress";
import type { SiteSettings } from "../build.ts";
import { isRunnable } from "../manual.ts";

const PICTURE = /<picture>\s*<source [^>]*srcset="(.+?)">\s*<img (alt=".+?") src="(.+?)">\s*<\/picture>/g;

/** A `<picture>` follows the system's colours, and not the site's switch. */
const TWO_IMAGES = `<p><img class="if-dark" $2 src="$1"><img class="if-light" $2 src="$3"></p>`;

/** Shows what GitHub shows, where VitePress would differ, and adds the Run buttons. */
export function renderLikeGitHub(md: MarkdownRenderer): void {
  const { rules } = md.renderer;
  const { fence, html_block: html, code_inline: code, text } = rules;
  rules.fence = (tokens, at, ...rest) => {
    const { info, content } = tokens[at]!;
    if (info === "mermaid") return `<MermaidDiagram text="${md.utils.escapeHtml(content)}" />`;
    const block = fence!(tokens, at, ...rest);
    return isRunnable(info, content) ? `<RunnableProgram>${block}</RunnableProgram>` : block;
  };
  rules.html_block = (...args) => html!(...args).replace(PICTURE, TWO_IMAGES);
  // On a phone, a table shows each cell on a line of its own, after its column's heading.
  rules.td_open = (tokens, at, options, _env, self) => {
    const startOf = (type: string): number => tokens.findLastIndex((token, index) => index < at && token.type === type);
    const heading = tokens[startOf("thead_open") + at - startOf("tr_open") + 2]!;
    tokens[at]!.attrSet("data-heading", heading.children!.map(({ content }) => content).join(""));
    return self.renderToken(tokens, at, options);
  };
  // Vue would evaluate what stands between two pairs of braces.
  rules.code_inline = (...args) => code!(...args).replace("<code", "<code v-pre");
  rules.text = (...args) => text!(...args).replaceAll("{{", "&#123;&#123;");
}

/**
 * Links to the API reference, which the Markdown cannot do, since the repository has no built copy. Each table of
 * options gets a link to its type, and a reference page links the first mention of each public class or type.
 */
export function linkToApi(md: MarkdownRenderer, apiRoot: string, apiPages: SiteSettings["apiPages"]): void {
  const { rules } = md.renderer;
  const { html_block: html, code_inline: code } = rules;
  // Without a target, the router of VitePress looks for a page of its own.
  const link = (page: string, content: string): string => `<a href="${apiRoot}${page}" target="_self">${content}</a>`;

  rules.html_block = (tokens, at, ...rest) => {
    const [marker, name = "", entry = ""] =
      /^<!-- (?:written )?options: (\w+) of (\S+) -->/.exec(tokens[at]!.content) ?? [];
    if (marker === undefined) return html!(tokens, at, ...rest);
    const page = apiPages[entry]?.[name];
    if (page === undefined) throw new Error(`Cannot link to ${name}: ${entry} does not export that name`);
    return `<p class="api-link">In the API reference: ${link(page, `<code>${name}</code>`)}</p>`;
  };

  rules.code_inline = (tokens, at, options, env, self) => {
    const rendered = code!(tokens, at, options, env, self);
    const name = tokens[at]!.content;
    if (!env.relativePath?.startsWith("guide/reference/") || !/^[A-Z]\w+$/.test(name)) return rendered;
    const pages = Object.values(apiPages).flatMap((names) => names[name] ?? []);
    const isInLink = tokens.slice(0, at).findLast(({ type }) => type.startsWith("link_"))?.type === "link_open";
    const isInHeading = tokens.some((token) => token.attrGet("class") === "header-anchor");
    const linked: Set<string> = env.linkedNames ??= new Set();
    if (pages.length !== 1 || isInLink || isInHeading || linked.has(name)) return rendered;
    linked.add(name);
    return link(pages[0]!, rendered);
  };
}
