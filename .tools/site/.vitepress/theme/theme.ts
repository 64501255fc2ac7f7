/**
 * The default theme of VitePress, with diagrams, programs that run, and a search for public names.
 *
 * @module
 */

import { type Theme, useRoute } from "vitepress";
import DefaultTheme from "vitepress/theme-without-fonts";
import { nextTick, onMounted, watch } from "vue";
import { MermaidDiagram } from "./mermaid_diagram.ts";
import { searchNames } from "./name_search.ts";
import { RunnableProgram } from "./runnable_program.ts";

const NAV_BAR_PX = 64;

/** Scrolls the sidebar to the current page's entry, unless that entry is visible. */
async function showCurrentPage(): Promise<void> {
  await nextTick(); // the entry's part unfolds first
  const sidebar = document.querySelector(".VPSidebar");
  const entry = sidebar?.querySelector(".is-active")?.getBoundingClientRect();
  if (!sidebar || !entry || (entry.top > NAV_BAR_PX && entry.bottom < innerHeight)) return;
  sidebar.scrollTop += entry.top - innerHeight / 2;
}

export const theme: Theme = {
  extends: DefaultTheme,
  enhanceApp({ app }): void {
    app.component("MermaidDiagram", MermaidDiagram);
    app.component("RunnableProgram", RunnableProgram);
  },
  setup(): void {
    const route = useRoute();
    onMounted(searchNames);
    onMounted(() => watch(() => route.path, showCurrentPage, { immediate: true, flush: "post" }));
  },
};
