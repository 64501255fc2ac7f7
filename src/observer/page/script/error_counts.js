// @ts-check
/**
 * The distinct errors and steps of a group of workflows or actors, with their counts.
 * @module
 */

/** @import { CountDocument, DistinctErrors, ErrorCount } from "../../stored/documents.ts" */
/** @import { Part } from "./parts.js" */

import { count, plural } from "./format.js";
import { box, errorLines } from "./parts.js";

/**
 * If the errors are too many to list, those that occur once are only examples, of which one is enough.
 * @param {Partial<DistinctErrors> & { cause?: string | undefined }} group
 * @param {(one: ErrorCount) => Part} choose Draws the control that selects the workflows with one error.
 */
export function drawErrorCounts({ errors = [], distinctErrors = 0, cause }, choose) {
  const shown = errors.filter((one, at) => at === 0 || one.count > 1 || distinctErrors === errors.length);
  const rows = shown.map((one) =>
    box("div", "error-count", box("strong", "", `${count(one.count)} ×`), errorLines(one.error), choose(one))
  );
  const rest = distinctErrors - shown.length;
  const noun = cause === undefined ? "other error" : "similar error";
  return box("div", "error-counts", ...rows, rest > 0 && box("p", "soft", `and ${plural(rest, noun)}`));
}

/**
 * @param {CountDocument} counted
 * @param {(step: string) => Part} choose Draws the control that selects the workflows at one step.
 */
export function drawStepCounts({ steps = [], distinctSteps = 0, healthy = 0 }, choose) {
  const rows = steps.map(({ step, count: n }) =>
    box("div", "error-count", box("strong", "", `${count(n)} ×`), box("div", "lines", `at the step "${step}"`), choose(step))
  );
  const rest = distinctSteps - steps.length;
  const others = healthy > 0 &&
    box("div", "error-count", box("strong", "", `${count(healthy)} ×`), box("div", "lines", "neither failing nor held"));
  return box("div", "error-counts", others, ...rows, rest > 0 && box("p", "soft", `and ${plural(rest, "other step")}`));
}
