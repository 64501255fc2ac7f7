/**
 * Shows a name's entries in the API reference above the manual's hits. They cannot be part of the search's index,
 * because VitePress takes each hit for a page of its own.
 *
 * @module
 */

import { withBase } from "vitepress";
import type { ApiName } from "../../api_names.ts";
import { findNames, parseNameQuery } from "../../name_query.ts";

let loading: Promise<ApiName[]> | undefined;

/** After a failure, the next search tries again. */
async function loadNames(): Promise<ApiName[]> {
  try {
    return await (loading ??= fetch(withBase("/api/names.json")).then((response) => response.json()));
  } catch (error) {
    loading = undefined;
    throw error;
  }
}

function linkTo({ name, page, summary }: ApiName): HTMLElement {
  // Without a target, the router of VitePress looks for a page of its own.
  const link = Object.assign(document.createElement("a"), { href: withBase(`/api/${page}`), target: "_self" });
  link.append(Object.assign(document.createElement("code"), { textContent: name }), " ", summary);
  return link;
}

async function showNames(input: HTMLInputElement): Promise<void> {
  const text = input.value;
  const query = parseNameQuery(text);
  const found = query === undefined ? [] : findNames(await loadNames(), query);
  if (input.value !== text || !input.isConnected) return;
  document.querySelector(".api-names")?.remove();
  if (found.length === 0) return;
  const title = `In the API reference (${found.length})`;
  const list = Object.assign(document.createElement("nav"), { className: "api-names", ariaLabel: title });
  list.append(Object.assign(document.createElement("p"), { textContent: title }), ...found.map(linkTo));
  // Otherwise Enter on a link opens the manual's first hit.
  list.onkeydown = (event) => {
    if (event.key === "Enter") event.stopPropagation();
  };
  input.form!.after(list);
}

/** Follows the search's input. When VitePress restores or clears its text, the input only gets the focus. */
export function searchNames(): void {
  for (const type of ["input", "focusin"]) {
    document.addEventListener(type, ({ target }) => {
      if (target instanceof HTMLInputElement && target.id === "localsearch-input") showNames(target).catch(reportError);
    });
  }
}
