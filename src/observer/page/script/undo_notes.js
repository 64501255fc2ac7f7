// @ts-check
/**
 * What the dialogs of a cancel and of a failed step say about the steps that are then undone.
 * @module
 */

/** @import { ShownHistoryEntry, WorkflowDocument } from "../../stored/documents.ts" */
/** @import { Part } from "./parts.js" */

import { queryOf } from "./address.js";
import { box, linkTo } from "./parts.js";
import { readRoute } from "./requests.js";

/** How many running descendants a dialog reads, to find one that has an irreversible step. */
const DESCENDANTS_READ_MAX = 50;

/** @typedef {{ kind: string, key: string }} Child */

/**
 * What a cancel would do to this workflow.
 * @param {WorkflowDocument} workflow
 * @returns {Part[]}
 */
export function cancelNotes(workflow) {
  const { parent, isFailing, isPaused, step } = workflow;
  return [
    ...undoNotes(workflow),
    isFailing && box("p", "", `If "${step}" is inside a race, map or shield, the undos may wait for its retries.`),
    isPaused && box("p", "", "The workflow is paused, so its undos wait until you resume it."),
    parent &&
    box("p", "", "If its parent ", linkTo("workflow", parent), " waits for it, cancel the parent to undo both."),
  ];
}

/**
 * Which steps are undone if this workflow is, and which are not.
 * @param {WorkflowDocument} workflow
 * @returns {Part[]}
 */
export function undoNotes({ entries, total, advice }) {
  const done = entries.filter(({ status }) => status === "done" || status === "skipped");
  const undoable = done.filter(({ hasUndo }) => hasUndo);
  const begun = entries.filter(({ kind, status }) => kind === "step" && /^(pending|failing)$/.test(status));
  const title = advice?.needsOtherCode ? "Will be undone only by the matching code:" : "Will be undone:";
  return [
    drawChildren(entries),
    drawSteps(title, undoable.filter(({ isKept }) => !isKept)),
    drawSteps("May still be tried, and will then be undone:", begun.filter(({ hasUndo }) => hasUndo)),
    drawSteps("Will not be undone (before an irreversible step):", undoable.filter(({ isKept }) => isKept)),
    drawSteps("Will not be undone (no undo):", done.filter(({ hasUndo }) => hasUndo === false)),
    entries.length < total && box("p", "soft", "These lists cover only the steps on this page of the timeline."),
  ];
}

/**
 * @param {string} title
 * @param {readonly ShownHistoryEntry[]} steps
 */
function drawSteps(title, steps) {
  const names = steps.map(({ name }) => name).reverse();
  return names.length > 0 && box("p", "", box("strong", "", title), ` ${names.join(", ")}`);
}

/**
 * A warning about a child's irreversible step, which is filled in once the children have been read.
 * @param {readonly ShownHistoryEntry[]} entries
 */
function drawChildren(entries) {
  if (!entries.some(({ kind }) => kind === "call")) return false;
  const node = box("p", "reason warn", "Checking whether a child has reached an irreversible step…");
  findIrreversibleChild(entries).then((child) => {
    if (child === undefined) return node.remove();
    const effect = " has reached an irreversible step, which is neither stopped nor taken back. Unless its call has " +
      "an undo or the option irreversible, the undos of the steps before it are held until you decide.";
    node.replaceChildren(box("span", "", "The child ", linkTo("workflow", child), effect));
  }, () => node.replaceChildren("Not all children could be checked. One may have reached an irreversible step."));
  return node;
}

/**
 * @param {readonly ShownHistoryEntry[]} entries
 * @returns {Promise<Child | undefined>}
 */
async function findIrreversibleChild(entries) {
  let calls = entries.filter(({ kind }) => kind === "call");
  for (let left = DESCENDANTS_READ_MAX; calls.length > 0;) {
    const ended = calls.find(({ hasLastingEffect }) => hasLastingEffect);
    if (ended !== undefined) return ended.target;
    const running = calls.filter(({ status }) => status === "pending");
    left -= running.length;
    if (left < 0) throw new RangeError("There are too many children");
    /** @type {WorkflowDocument[]} */
    const children = await Promise.all(running.map(({ target }) => readRoute("workflow", queryOf({ ...target }))));
    const child = children.find((child) => child.irreversibleStep !== undefined);
    if (child !== undefined) return child;
    calls = children.flatMap((child) => child.entries.filter(({ kind }) => kind === "call"));
  }
  return undefined;
}
