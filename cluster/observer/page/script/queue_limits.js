// @ts-check
/**
 * The limits of a queue: their names, how they are written, and the fields in which they are entered.
 * @module
 */

/** @import { QueueLimits } from "../../stored/documents.ts" */
/** @import { Part } from "./parts.js" */

import { html } from "./dom.js";
import { count, exactSpan } from "./format.js";
import { box, field } from "./parts.js";

/**
 * @typedef {keyof QueueLimits} LimitName
 * @typedef {QueueLimits[LimitName]} Limit
 */

/** @type {Readonly<Record<LimitName, { title: string, meaning: string }>>} */
export const LIMITS = {
  concurrency: { title: "Concurrency", meaning: "how many workflows work at once" },
  limit: { title: "Limit", meaning: "how many workflows can have begun and not ended" },
  rate: { title: "Rate", meaning: "how many workflows begin within a period" },
  groupLimit: { title: "Limit per group", meaning: "how many workflows of a group can have begun and not ended" },
  groupRate: { title: "Rate per group", meaning: "how many workflows of a group begin within a period" },
};

export const LIMIT_NAMES = /** @type {LimitName[]} */ (Object.keys(LIMITS));
/** The limits that can be set for one group. */
export const GROUP_LIMIT_NAMES = /** @type {const} */ (["groupLimit", "groupRate"]);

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
  const whole = { name, type: "number", min: "1" };
  if (isRate(name)) {
    const rate = typeof limit === "object" ? limit : undefined;
    const per = { name: `${name} per`, type: "number", min: "0.001", step: "any" };
    const fields = [
      field(`${title}: workflows`, { ...whole, value: `${rate?.count ?? ""}` }),
      field("Within how many seconds", { ...per, value: rate ? `${rate.per / 1_000}` : "" }),
    ];
    return [box("div", "pair", ...fields)];
  }
  const lifted = html("input", { type: "checkbox", name: `${name} lifted`, ...limit === null && { checked: "" } });
  return [
    field(title, { ...whole, value: `${limit ?? ""}` }),
    box("label", "option", lifted, "Unlimited instead: only the queue's other limits apply"),
  ];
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
  if (amount === undefined) return undefined;
  if (!isRate(name)) return Number(amount);
  if (seconds === undefined) throw new Error("Enter the seconds of the rate too.");
  return { count: Number(amount), per: Math.round(Number(seconds) * 1_000) };
}

/** @param {LimitName} name */
function isRate(name) {
  return name === "rate" || name === "groupRate";
}
