/**
 * The settings of VitePress. `../build.ts` has written the pages and `settings.json`.
 *
 * @module
 */

import { readFileSync } from "node:fs";
import { defineConfig } from "vitepress";
import type { SiteSettings } from "../build.ts";
import { anchorOf } from "../manual.ts";
import { miniSearchOf } from "../search.ts";
import { linkToApi, renderLikeGitHub } from "./markdown.ts";

const settings: SiteSettings = JSON.parse(readFileSync(new URL("../dist/settings.json", import.meta.url), "utf8"));
const base = new URL(settings.site).pathname;

const sidebar = settings.parts.map(({ title, entries }, at) => ({
  text: title,
  collapsed: at > 0,
  items: entries.map(({ title, link }) => ({ text: title, link })),
}));

export default defineConfig({
  title: "Cinema",
  description: settings.summary,
  base,
  srcDir: "dist/pages",
  cacheDir: "dist/cache",
  sitemap: { hostname: settings.site },
  // Without this, every page repeats the sidebar as data.
  metaChunk: true,
  // Otherwise a page also downloads every page that it links to.
  router: { prefetchLinks: false },
  head: [["link", { rel: "icon", href: `${base}icon.svg` }]],
  vite: { build: { chunkSizeWarningLimit: Infinity } },
  markdown: {
    // The comments of the default themes are too faint.
    theme: { light: "github-light-default", dark: "github-dark-default" },
    anchor: { slugify: anchorOf },
    // Otherwise braces at the end of a paragraph or a cell vanish.
    attrs: { disable: true },
    config(md) {
      renderLikeGitHub(md);
      linkToApi(md, `${base}api/`, settings.apiPages);
    },
  },
  themeConfig: {
    logo: { src: "/icon.svg", alt: "" },
    nav: [
      { text: "Tutorial", link: "/guide/first_tutorial" },
      { text: "Manual", link: "/guide/", activeMatch: "/guide/(?!first_tutorial)" },
      // Without a target, the router of VitePress looks for a page of its own.
      { text: "API", link: "/api/", target: "_self" },
      // An icon of `socialLinks` could be fetched from another site.
      { text: "Repository", link: settings.files.replace(/blob\/HEAD\/$/, "") },
    ],
    sidebar,
    outline: [2, 3],
    externalLinkIcon: true,
    // The pages end with a "Next" of their own.
    docFooter: { prev: false, next: false },
    search: {
      provider: "local",
      options: { detailedView: true, miniSearch: miniSearchOf(settings.parts) },
    },
  },
});
