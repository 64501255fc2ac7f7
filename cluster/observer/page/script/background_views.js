// @ts-check
/**
 * What works in the background: queues, schedules and projections.
 * @module
 */

/** @import { ProjectionRow, QueueRow, SchedulesDocument, StoredKinds } from "../../stored/documents.ts" */
/** @import { StoredView } from "./parts.js" */

import { addressOf, addressWith } from "./address.js";
import { backfillButton, deleteScheduleButton, queueButton } from "./admin_buttons.js";
import { html } from "./dom.js";
import { count, duration } from "./format.js";
import {
  badge,
  box,
  card,
  errorBlock,
  errorLines,
  facts,
  field,
  filterForm,
  linkTo,
  listing,
  nothingFound,
  readOnlyNote,
  viewHead,
  when,
} from "./parts.js";
import { deliveryButtons, scheduleButton } from "./repairs.js";
import { readRoute } from "./requests.js";
import { valueLine } from "./value_view.js";

/** @type {StoredView} */
export async function queuesView(query, known) {
  /** @type {{ queues: QueueRow[] }} */
  const { queues } = await readRoute("queues", query);
  const cards = queues.map((queue) => queueCard(queue, known));
  const empty = queues.length === 0 && box("p", "soft", "No kind of workflow has a queue.");
  return { title: "Queues", parts: [viewHead(["Queues"]), ...cards, empty] };
}

/**
 * @param {QueueRow} queue
 * @param {StoredKinds} known
 */
function queueCard(queue, known) {
  const { kind, concurrency, limit, groupLimit, rate, groupRate, isPaused, pausedUntil } = queue;
  const { running, idle, waiting, oldestMs, runningKeys, groups = [] } = queue;
  const slots = concurrency ?? limit;
  const links = runningKeys.map((key) => box("li", "", linkTo("workflow", { kind, key }, key)));
  // An operator's pause outlasts one that ends by itself.
  const pause = (!isPaused || pausedUntil !== undefined) && queueButton("pause", queue);
  return card(
    kind,
    [
      isPaused && badge("paused"),
      known.admin && box("div", "actions", pause, isPaused && queueButton("resume", queue)),
    ],
    facts({
      "Pause ends": pausedUntil !== undefined && when(pausedUntil, known.at),
      "Running": slots === null ? count(running) : `${count(running)} of ${count(slots)}`,
      "Idle": idle !== undefined && count(idle),
      "Waiting": count(waiting),
      "Longest wait": waiting > 0 && duration(oldestMs),
      "Limit": concurrency !== undefined && limit !== null && count(limit),
      "Limit per group": groupLimit !== null && count(groupLimit),
      "Rate": rate && `${count(rate.count)} in ${duration(rate.per)}`,
      "Rate per group": groupRate && `${count(groupRate.count)} in ${duration(groupRate.per)}`,
    }),
    Boolean(idle) &&
      box("p", "empty", "Idle workflows hold no slot. They wait for a retry, a time, a message, a child or a repair."),
    links.length > 0 &&
      box("p", "empty", running > links.length ? "Some of the running workflows:" : "Running workflows:"),
    links.length > 0 && box("ul", "key-list", ...links),
    groups.some(({ name }) => name !== "") && listing(groups, { keyOf: ({ name }) => name, empty: "" }, {
      Group: ({ name }) => html("bdi", {}, name),
      Running: ({ running }) => count(running),
      Idle: idle !== undefined && (({ idle = 0 }) => count(idle)),
      Waiting: ({ waiting }) => count(waiting),
    }),
  );
}

/** @type {StoredView} */
export async function schedulesView(query, known) {
  /** @type {SchedulesDocument} */
  const { schedules, next, hint } = await readRoute("schedules", query);
  const empty = nothingFound("There are no schedules.", hint);
  const table = listing(schedules, { keyOf: ({ kind, name }) => `${kind}/${name}`, empty }, {
    "Schedule": ({ name }) => box("strong", "", html("bdi", {}, name)),
    "Workflow": ({ kind, isUnhosted }) => isUnhosted ? [kind, " ", box("span", "soft", "no node hosts it")] : kind,
    "Status": ({ isPaused }) => badge(isPaused ? "paused" : "active"),
    "Cron": ({ cron, timeZone }) => [box("code", "", cron), " ", box("span", "soft", timeZone)],
    "Next run": ({ next }) => when(next, known.at),
    "Last run": ({ kind, last }) => {
      if (last === undefined) return "–";
      const link = html(
        "a",
        { href: addressOf("workflow", { kind, key: last.key }) },
        when(last.scheduledAt, known.at),
      );
      return [link, " ", badge(last.outcome ?? "running"), errorLines(last.error)];
    },
    "Input": known.data && (({ input }) => valueLine(input)),
    "Skipped": ({ skipped }) => count(skipped),
    "Actions": (known.control || known.admin) &&
      (({ kind, name, isPaused }) =>
        box(
          "div",
          "actions",
          known.control && scheduleButton(isPaused ? "resume" : "pause", kind, name),
          known.control && scheduleButton("trigger", kind, name),
          known.admin && backfillButton(kind, name),
          known.admin && deleteScheduleButton(kind, name),
        )),
  });
  const pages = [
    query.has("kind") && html("a", { href: addressWith({ kind: undefined, after: undefined }) }, "First page"),
    ...next.map((page) => html("a", { href: addressWith(page) }, `More of ${page.kind}`)),
  ];
  const parts = [
    viewHead(["Schedules"], [readOnlyNote(known)]),
    filterForm(field("Name begins with", { name: "prefix", value: query.get("prefix") ?? "" })),
    card(query.get("kind") ?? "All kinds", [], table, pages.some(Boolean) && box("nav", "pager", ...pages)),
  ];
  return { title: "Schedules", parts };
}

/** @type {StoredView} */
export async function projectionsView(_query, known) {
  /** @type {{ projections: ProjectionRow[], gaps: string[] }} */
  const { projections, gaps } = await readRoute("projections");
  const cards = projections.map(({ name, kind, behindMs, stuck }) =>
    card(
      name,
      [badge(stuck.length > 0 ? "stuck" : "active")],
      facts({ "Events of": kind, "Lag": behindMs === 0 ? "up to date" : duration(behindMs) }),
      stuck.length > 0 && listing(stuck, { keyOf: ({ key, id }) => `${key} ${id}`, empty: "" }, {
        "Stuck on an event of": (trouble) => linkTo("actor", trouble),
        "Attempts": ({ tries }) => count(tries),
        "Error": errorBlock,
        "Actions": known.control &&
          (({ key, id = "", source, error }) =>
            box("div", "actions", ...deliveryButtons({ kind, key, id, source, name, error }, known))),
      }),
    )
  );
  const notes = [...gaps, ...projections.length === 0 ? ["No projection is running"] : []];
  const head = viewHead(["Projections"], [readOnlyNote(known)]);
  return { title: "Projections", parts: [head, ...cards, ...notes.map((note) => box("p", "soft", `${note}.`))] };
}
