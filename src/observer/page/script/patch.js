// @ts-check
/**
 * Makes what is shown equal to a new drawing of it, and touches only what differs. So a view is a plain function of its
 * data, while focus, selections, typed text and unfolded parts stay as they are.
 * @module
 */

import { setAttribute } from "./dom.js";

/**
 * Gives `parent` these children. An element with a `data-key` is matched by that, and others by their order.
 * @param {Element} parent
 * @param {readonly Node[]} children
 */
export function patchChildren(parent, children) {
  const old = Map.groupBy(parent.childNodes, identityOf);
  const wanted = children.map((child) => {
    const twin = old.get(identityOf(child))?.shift();
    if (twin !== undefined) patchNode(twin, child);
    return twin ?? child;
  });
  for (const unused of [...old.values()].flat()) unused.remove();
  /** @type {Node | null} */
  let cursor = parent.firstChild;
  for (const node of wanted) {
    if (node === cursor) cursor = node.nextSibling;
    else parent.insertBefore(node, cursor);
  }
}

/** @param {Node} node */
function identityOf(node) {
  return node instanceof Element ? `${node.nodeName} ${node.getAttribute("data-key") ?? ""}` : node.nodeName;
}

/**
 * @param {Node} shown
 * @param {Node} drawn
 */
function patchNode(shown, drawn) {
  if (!(shown instanceof Element && drawn instanceof Element)) {
    if (shown.nodeValue !== drawn.nodeValue) shown.nodeValue = drawn.nodeValue;
    return;
  }
  for (const name of new Set([...shown.getAttributeNames(), ...drawn.getAttributeNames()])) {
    if (name !== "open") setAttribute(shown, name, drawn.getAttribute(name));
  }
  if (shown instanceof HTMLElement && drawn instanceof HTMLElement) {
    Object.assign(shown, { onclick: drawn.onclick, onchange: drawn.onchange, onsubmit: drawn.onsubmit });
  }
  patchChildren(shown, [...drawn.childNodes]);
}
