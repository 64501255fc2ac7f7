// @ts-check
/**
 * The buttons that pause, resume and limit a queue or one of its groups. They need the option `admin`.
 * @module
 */

/** @import { GroupRow, QueueRow } from "../../stored/documents.ts" */
/** @import { Limit, LimitName } from "./queue_limits.js" */

import { actionButton, box, numberField, positiveNumber } from "./parts.js";
import { enteredLimit, GROUP_LIMIT_NAMES, limitFields, LIMITS, limitText } from "./queue_limits.js";
import { confirmRepair } from "./repair_dialog.js";

const ONE_AT_A_TIME = "A limit of 1 runs one workflow at a time, and your code may rely on that. Check that before " +
  "you raise it.";

/**
 * The buttons that pause and resume a queue, or one of its groups.
 * @param {QueueRow} queue
 * @param {GroupRow} [group]
 */
export function pauseButtons(queue, group) {
  const { kind, concurrency } = queue;
  const { isPaused, pausedUntil } = group ?? queue;
  const subject = group === undefined ? `the queue of ${kind}` : `the group "${group.name}" of ${kind}`;
  const which = group === undefined ? "workflows" : "workflows of this group";
  const pause = () =>
    confirmRepair({
      verb: "Pause",
      subject,
      effect: `No further ${which} begin, even after a restart. Running ones continue, and new ones wait. ` +
        "The timeouts of those that have begun keep running, and can cancel them during the pause.",
      ...concurrency !== undefined &&
        { warning: "This queue has a concurrency, so retries, undos and the steps after a wait are paused too." },
      body: { action: "pause-queue", kind, group: group?.name },
      fields: [noJobsNote(group), numberField("For how many minutes (until resumed if empty)", "minutes")],
      request: ({ minutes }) => minutes === undefined ? {} : { forMs: positiveNumber(minutes, "The minutes") * 60_000 },
    });
  const stillPaused = group === undefined
    ? queue.pausedGroups !== undefined && "The groups that are paused stay paused."
    : queue.isPaused && "The whole queue is paused too, so nothing begins until you resume that.";
  const resume = () =>
    confirmRepair({
      verb: "Resume",
      subject,
      effect: `The waiting ${which} begin, as fast as the limits of the queue allow.`,
      ...stillPaused && { warning: stillPaused },
      body: { action: "resume-queue", kind, group: group?.name },
    });
  const labels = group === undefined
    ? { pause: "Pause queue", resume: "Resume queue" }
    : { pause: isPaused ? "Pause longer" : "Pause", resume: "Resume" };
  return [
    // An operator's pause outlasts one that ends by itself.
    (!isPaused || pausedUntil !== undefined) && actionButton(labels.pause, pause),
    isPaused && actionButton(labels.resume, resume),
  ];
}

/**
 * @param {QueueRow} queue
 * @param {LimitName} name
 */
export function changeLimitButton(queue, name) {
  const { kind, [name]: limit } = queue;
  const { title, meaning } = LIMITS[name];
  const open = () =>
    confirmRepair({
      verb: "Change",
      subject: `the ${title.toLowerCase()} of ${kind}`,
      effect: `Sets ${meaning}. The value outlasts restarts and deployments until you reset it. Running workflows ` +
        "continue.",
      ...limit === 1 && { warning: ONE_AT_A_TIME },
      body: { action: "limit-queue", kind },
      fields: limitFields(name, limit ?? undefined),
      request(typed) {
        const entered = enteredLimit(name, typed);
        if (entered === undefined) throw new Error("Enter a number.");
        return { limits: { [name]: requested(entered) } };
      },
    });
  return actionButton("Change", open);
}

/**
 * @param {QueueRow} queue
 * @param {LimitName} name
 */
export function resetLimitButton(queue, name) {
  const { kind, hosted, [name]: limit } = queue;
  const repair = {
    verb: "Reset",
    subject: `the ${LIMITS[name].title.toLowerCase()} of ${kind}`,
    effect: `Removes the override (${limitText(limit)}). The hosted value applies again: ${limitText(hosted?.[name])}.`,
    body: { action: "limit-queue", kind, limits: { [name]: "hosted" } },
  };
  return actionButton("Reset", () => confirmRepair(repair));
}

/**
 * @param {QueueRow} queue
 * @param {GroupRow} row
 */
export function groupLimitsButton(queue, row) {
  const { kind, groupLimit } = queue;
  const inherited = GROUP_LIMIT_NAMES.map((name) => `${LIMITS[name].title.toLowerCase()}: ${limitText(queue[name])}`);
  const { name: group, overrides = {} } = row;
  const open = () =>
    confirmRepair({
      verb: "Limit",
      confirm: "Save limits",
      subject: `the group "${group}" of ${kind}`,
      effect: "Sets limits for this group alone. They outlast restarts and deployments. Leave one empty to use the " +
        `queue's (${inherited.join(", ")}).`,
      ...groupLimit === 1 && { warning: ONE_AT_A_TIME },
      body: { action: "limit-queue", kind, group },
      fields: [noJobsNote(row), ...GROUP_LIMIT_NAMES.flatMap((name) => limitFields(name, overrides[name]))],
      request(typed) {
        // A limit that was not edited is not sent, because someone else may have changed it meanwhile.
        const edited = GROUP_LIMIT_NAMES.flatMap((name) => {
          const entered = enteredLimit(name, typed);
          return JSON.stringify(entered) === JSON.stringify(overrides[name]) ? [] : [[name, requested(entered)]];
        });
        if (edited.length === 0) throw new Error("You have changed no limit.");
        return { limits: Object.fromEntries(edited) };
      },
      news: () => `Saved the limits of the group "${group}" of ${kind}`,
    });
  return actionButton("Limits", open);
}

/** How many unfinished jobs a group has. @param {GroupRow} group */
export function jobCountOf({ running, idle = 0, waiting, delayed = 0 }) {
  return running + idle + waiting + delayed;
}

/** Any name can be paused or limited, so a misspelt one must stand out. @param {GroupRow | undefined} group */
export function noJobsNote(group) {
  if (group === undefined || jobCountOf(group) > 0) return false;
  return box("p", "reason warn", "This group has no jobs. Check the spelling and the letter case of its name.");
}

/** A limit as the route takes it. @param {Limit} limit */
function requested(limit) {
  return limit === undefined ? "hosted" : limit ?? "unlimited";
}
