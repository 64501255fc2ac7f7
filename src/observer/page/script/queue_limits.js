// @ts-check
/**
 * The limits of a queue: their names, how they are written, and the fields in which they are entered.
 * @module
 */

/** @import { QueueLimits } from "../../stored/documents.ts" */
/** @import { Part } from "./parts.js" */

import { html } from "./dom.js";
import { count, exactSpan } from "./format.js";
import { box, numberField, positiveNumber } from "./parts.js";

/**
 * @typedef {keyof QueueLimits} LimitName
 * @typedef {QueueLimits[LimitName]} Limit
 */

/** @type {Readonly<Record<LimitName, { title: string, meaning: string }>>} */
export const LIMITS = {
  concurrency: { title: "Concurrency", meaning: "how many workflows work at once" },
  limit: { title: "Limit", meaning: "how many workflows can have begun and not ended" },
  rate: { title: "Rate", meaning: "how many workflows begin within a period" },
  groupConcurrency: { title: "Concurrency per group", meaning: "how many workflows of a group work at once" },
  groupLimit: { title: "Limit per group", meaning: "how many workflows of a group can have begun and not ended" },
  groupRate: { title: "Rate per group", meaning: "how many workflows of a group begin within a period" },
};

export const LIMIT_NAMES = /** @type {LimitName[]} */ (Object.keys(LIMITS));
/** The limits that can be set for one group. */
export const GROUP_LIMIT_NAMES = /** @type {const} */ (["groupConcurrency", "groupLimit", "groupRate"]);

/** @param {Limit} limit */
export function limitText(limit) {
  if (limit === undefined || limit === null) return "unlimited";
  return typeof limit === "number" ? count(limit) : `${count(limit.count)} in ${exactSpan(limit.per)}`;
}

/**
 * The fields for a limit.
 * @param {LimitName} name
 * @param {Limit} limit What is filled in. `null` checks "Unlimited".
 * @returns {Part[]}
 */
export function limitFields(name, limit) {
  const { title } = LIMITS[name];
  if (isRate(name)) {
    const rate = typeof limit === "object" ? limit : undefined;
    const fields = [
      numberField(`${title}: workflows`, name, rate?.count),
      numberField("Within how many seconds", `${name} per`, rate && rate.per / 1_000),
    ];
    return [box("div", "pair", ...fields)];
  }
  const amount = numberField(title, name, typeof limit === "number" ? limit : undefined);
  const lifted = html("input", { type: "checkbox", name: `${name} lifted`, ...limit === null && { checked: "" } });
  // The number and the tick exclude each other, so the one that was entered last applies.
  amount.oninput = () => lifted.checked = false;
  lifted.onchange = () => {
    if (lifted.checked && amount.control instanceof HTMLInputElement) amount.control.value = "";
  };
  return [amount, box("label", "option", lifted, "Unlimited instead: only the queue's other limits apply")];
}

/**
 * The limit that was entered: `null` for "Unlimited", and undefined if its fields are empty.
 * @param {LimitName} name
 * @param {Readonly<Record<string, string>>} typed
 * @returns {Limit}
 */
export function enteredLimit(name, typed) {
  const [amount, seconds] = [typed[name], typed[`${name} per`]];
  if (`${name} lifted` in typed) return null;
  if (amount === undefined && seconds === undefined) return undefined;
  if (amount === undefined) throw new Error("Enter the workflows of the rate too, or clear its seconds.");
  const count = positiveNumber(amount, LIMITS[name].title);
  if (!isRate(name)) return count;
  if (seconds === undefined) throw new Error("Enter the seconds of the rate too.");
  return { count, per: Math.round(positiveNumber(seconds, "The seconds", { hasFraction: true }) * 1_000) };
}

/** @param {LimitName} name */
function isRate(name) {
  return name === "rate" || name === "groupRate";
}
