// @ts-check
/**
 * What works in the background: schedules and projections.
 * @module
 */

/** @import { ProjectionRow, ScheduleRow, SchedulesDocument } from "../../stored/documents.ts" */
/** @import { StoredView } from "./parts.js" */

import { addressOf, addressWith } from "./address.js";
import { backfillButton, deleteScheduleButton } from "./admin_buttons.js";
import { html } from "./dom.js";
import { count, dateAndTime, datesIn, duration, exactSpan, localDate } from "./format.js";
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

/** A run that has not started this long after its time is overdue. */
const OVERDUE_MS = 60_000;

/** @type {StoredView} */
export async function schedulesView(query, known) {
  /** @type {SchedulesDocument} */
  const { schedules, next, hint } = await readRoute("schedules", query);
  const empty = nothingFound(query.size === 0 ? "There are no schedules." : "No schedule matches.", hint);
  const table = listing(schedules, { keyOf: ({ kind, name }) => `${kind}/${name}`, empty }, {
    "Schedule": ({ name }) => box("strong", "", html("bdi", {}, name)),
    "Workflow": ({ kind, isUnhosted }) => isUnhosted ? [kind, " ", box("span", "soft", "no node hosts it")] : kind,
    "Status": ({ isPaused, isEnded }) => badge(isPaused ? "paused" : isEnded ? "ended" : "active"),
    "When": drawTimes,
    "Next run": (schedule) => drawNextRun(schedule, known.at),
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
    "Running": schedules.some(({ running }) => running > 0) && drawRunning,
    "Waiting": schedules.some(({ waiting }) => waiting > 0) && (({ waiting }) => count(waiting)),
    "Skipped": ({ skipped }) => count(skipped),
    "Actions": (known.control || known.admin) &&
      (({ kind, name, isPaused, isEnded, from, until, timeZone, ...runs }) =>
        box(
          "div",
          "actions",
          known.control && !isEnded && scheduleButton(isPaused ? "resume" : "pause", kind, name),
          known.control && scheduleButton("trigger", kind, name),
          known.admin && backfillButton(kind, name, { from, until, timeZone }, known.at),
          known.admin && deleteScheduleButton(kind, name, runs),
        )),
  });
  const pages = [
    query.has("kind") && html("a", { href: addressWith({ kind: undefined, after: undefined }) }, "First page"),
    ...next.map((page) => html("a", { href: addressWith(page) }, `More of ${page.kind}`)),
  ];
  const parts = [
    viewHead(["Schedules"], [readOnlyNote(known)]),
    filterForm(
      // Only the pages of a long list have a kind, so a new filter searches all kinds again.
      html("input", { type: "hidden", name: "kind" }),
      field("Name begins with", { name: "prefix", value: query.get("prefix") ?? "" }),
    ),
    card(query.get("kind") ?? "All kinds", [], table, pages.some(Boolean) && box("nav", "pager", ...pages)),
  ];
  return { title: "Schedules", parts };
}

/**
 * The next run by the browser's clock, and also by that of the schedule's time zone if it differs.
 * @param {ScheduleRow} schedule
 * @param {number} now
 */
function drawNextRun({ next, timeZone, every }, now) {
  if (next === undefined) return "–";
  const [inZone] = datesIn([next], timeZone);
  const showsZone = every === undefined && inZone !== datesIn([next], undefined)[0];
  const zoned = showsZone && box("p", "soft", `${inZone} in ${timeZone}`);
  return [when(next, now), " ", now - next > OVERDUE_MS && badge("overdue"), zoned];
}

/** The runs that have not ended. In a backfill, they are older than the last run. @param {ScheduleRow} schedule */
function drawRunning({ kind, name, running, runningKeys: [key] }) {
  if (key === undefined) return "0";
  const [time = ""] = key.slice(`${name}@`.length).split("~");
  const link = html("a", { href: addressOf("workflow", { kind, key }), title: key }, localDate(Date.parse(time)));
  return running === 1 ? link : [link, box("p", "soft", `and ${count(running - 1)} more`)];
}

/** A schedule's interval or cron expression, followed by its dates. @param {ScheduleRow} schedule */
function drawTimes({ cron, timeZone, every, from, until }) {
  const rule = every === undefined
    ? [box("code", "", cron), " ", box("span", "soft", timeZone)]
    : [`every ${exactSpan(every)}`];
  const dates = Object.entries({ from, until }).map(([word, at]) =>
    at !== undefined && box("p", "soft", `${word} `, html("time", { title: dateAndTime(at) }, localDate(at)))
  );
  return [...rule, ...dates];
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
        "Stuck on an event of": (known.data || known.control) && ((trouble) => linkTo("actor", trouble)),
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
