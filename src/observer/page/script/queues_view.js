// @ts-check
/**
 * The queues: their counts, their limits and their groups.
 * @module
 */

/** @import { GroupRow, OverridesDocument, QueueRow, StoredKinds } from "../../stored/documents.ts" */
/** @import { Part, StoredView } from "./parts.js" */

import { addressOf, addressWith } from "./address.js";
import { html } from "./dom.js";
import { count, duration, plural } from "./format.js";
import { badge, box, card, facts, field, filterForm, linkTo, listing, pager, viewHead, when } from "./parts.js";
import { changeLimitButton, groupLimitsButton, jobCountOf, noJobsNote, pauseButtons, resetLimitButton } from "./queue_buttons.js";
import { GROUP_LIMIT_NAMES, LIMIT_NAMES, LIMITS, limitText } from "./queue_limits.js";
import { readRoute } from "./requests.js";

/** @type {StoredView} */
export async function queuesView(query, known) {
  /** @type {{ queues: QueueRow[] }} */
  const { queues } = await readRoute("queues", query);
  const cards = queues.map((queue) => queueCard(queue, query.get("group"), known));
  const empty = queues.length === 0 && box("p", "soft", "No kind of workflow has a queue.");
  const note = queues.length > 0 && !known.admin &&
    box("p", "soft", "To pause or limit a queue, pass ", box("code", "", "admin: true"), " to the observer.");
  const ageMs = Math.max(0, ...queues.map(({ countAgeMs = 0 }) => countAgeMs));
  return { title: "Queues", ageMs, parts: [viewHead(["Queues"], [note]), ...cards, empty] };
}

/** All groups of one queue that have limits of their own, or are paused. @type {StoredView} */
export async function overridesView(query, { at }) {
  /** @type {OverridesDocument} */
  const { groups, next } = await readRoute("overrides", query);
  const kind = query.get("kind") ?? "";
  const table = listing(groups, { keyOf: ({ name }) => name, empty: "No group has its own limits, or is paused." }, {
    "Group": ({ name }) => html("a", { href: addressOf("queues", { kind, group: name }), dir: "auto" }, name),
    "Status": (group) => drawPause(group, at),
    "Own limits": ownLimitsText,
  });
  const title = "Groups that have their own limits, or are paused";
  return { title, parts: [viewHead([title]), card(kind, [], table, pager(query, next))] };
}

/**
 * @param {QueueRow} queue
 * @param {string | null} sought The name of the group that was searched for.
 * @param {StoredKinds} known
 */
function queueCard(queue, sought, known) {
  const { kind, concurrency, limit, isPaused, pausedUntil, pausedGroups } = queue;
  const { running, idle, waiting, delayed, oldestMs, runningKeys } = queue;
  const slots = concurrency ?? limit;
  const links = runningKeys.map((key) => box("li", "", linkTo("workflow", { kind, key }, key)));
  return card(
    kind,
    [isPaused && badge("paused"), known.admin && box("div", "actions", ...pauseButtons(queue))],
    facts({
      "Pause ends": pausedUntil !== undefined && when(pausedUntil, known.at),
      "Running": slots === null ? count(running) : `${count(running)} of ${count(slots)}`,
      "Idle": idle !== undefined && count(idle),
      "Waiting": count(waiting),
      "Delayed": delayed !== undefined && count(delayed),
      // The wait leaves out paused groups, so it can be 0 while workflows wait.
      "Longest wait": oldestMs > 0 && duration(oldestMs),
      "Paused groups": pausedGroups !== undefined && count(pausedGroups),
    }),
    Boolean(idle) &&
      box("p", "empty", "Idle workflows hold no slot. They wait for a retry, a time, a message, a child or a repair."),
    links.length > 0 &&
      box("p", "empty", running > links.length ? "Some of the running workflows:" : "Running workflows:"),
    links.length > 0 && box("ul", "key-list", ...links),
    drawLimits(queue, known),
    ...drawGroups(queue, sought, known),
  );
}

/**
 * An admin also sees the limits that the queue does not have, to be able to set them.
 * @param {QueueRow} queue
 * @param {StoredKinds} known
 */
function drawLimits(queue, { admin }) {
  const { overrides = {}, hosted = {}, hasGroups } = queue;
  const settable = admin ? LIMIT_NAMES.filter((name) => hasGroups !== false || !name.startsWith("group")) : [];
  const names = LIMIT_NAMES.filter((name) => settable.includes(name) || queue[name] || name in overrides);
  return names.length > 0 && listing(names, { keyOf: (name) => name, empty: "" }, {
    "Setting": (name) => LIMITS[name].title,
    "In force": (name) => [
      limitText(queue[name]),
      " ",
      name in overrides && box("span", "tag", `overridden, hosted: ${limitText(hosted[name])}`),
    ],
    "Actions": admin &&
      ((name) =>
        box("div", "actions", changeLimitButton(queue, name), name in overrides && resetLimitButton(queue, name))),
  });
}

/**
 * The route lists only some of the groups, so a search field finds the others.
 * @param {QueueRow} queue
 * @param {string | null} sought
 * @param {StoredKinds} known
 * @returns {Part[]}
 */
function drawGroups(queue, sought, { admin, at }) {
  const { kind, groups, hasGroups, otherGroups, pausedGroups = 0, overriddenGroups = 0 } = queue;
  if (groups === undefined) {
    return [hasGroups && box("p", "empty", "Groups are not shown, because the observer has hide, or lacks data.")];
  }
  const hasNames = groups.some(({ name }) => name !== "");
  // Groups can be left over from a deployment that had them.
  if (hasGroups === false && !hasNames) return [];
  const search = filterForm(
    html("input", { type: "hidden", name: "kind", value: kind }),
    field("Find a group by its exact name", { name: "group", value: sought ?? "" }),
  );
  if (sought !== null) search.append(html("a", { href: addressWith({ group: undefined }) }, "Show all groups"));
  const largestFirst = groups.toSorted((a, b) => jobCountOf(b) - jobCountOf(a));
  const table = hasNames && listing(largestFirst, { keyOf: ({ name }) => name, empty: "" }, {
    "Group": ({ name }) => html("bdi", {}, name),
    "Status": groups.some(({ isPaused }) => isPaused) && ((group) => drawPause(group, at)),
    "Running": ({ running }) => count(running),
    "Idle": groups.some(({ idle }) => idle !== undefined) && (({ idle = 0 }) => count(idle)),
    "Waiting": ({ waiting }) => count(waiting),
    "Delayed": groups.some(({ delayed }) => delayed) && (({ delayed = 0 }) => count(delayed)),
    "Own limits": groups.some(({ overrides }) => overrides) && ownLimitsText,
    "Actions": admin &&
      ((group) =>
        group.name !== "" && box("div", "actions", ...pauseButtons(queue, group), groupLimitsButton(queue, group))),
  });
  if (sought !== null) return [search, noJobsNote(groups[0]), table];
  const otherPaused = pausedGroups - groups.filter(({ isPaused }) => isPaused).length;
  const otherOverridden = overriddenGroups - groups.filter(({ overrides }) => overrides).length;
  const unlisted = [
    otherGroups !== undefined && `${plural(otherGroups, "more group")} with unfinished jobs`,
    otherPaused > 0 && plural(otherPaused, "more paused group"),
    otherOverridden > 0 && `${plural(otherOverridden, "more group")} with own limits`,
  ].filter(Boolean);
  const all = otherPaused + otherOverridden > 0 &&
    html("a", { href: addressOf("overrides", { kind }) }, "List all own limits and pauses");
  return [search, table, unlisted.length > 0 && box("p", "empty", `Not listed: ${unlisted.join("; ")}. `, all)];
}

/**
 * @param {OverridesDocument["groups"][number]} group
 * @param {number} now
 */
function drawPause({ isPaused, pausedUntil }, now) {
  return [isPaused && badge("paused"), pausedUntil !== undefined && box("span", "soft", " ends ", when(pausedUntil, now))];
}

/** @param {Pick<GroupRow, "overrides">} group */
function ownLimitsText({ overrides = {} }) {
  return GROUP_LIMIT_NAMES.filter((name) => name in overrides)
    .map((name) => `${name.replace("group", "").toLowerCase()}: ${limitText(overrides[name])}`).join(", ");
}
