/**
 * `cinema queues`: all queues, or the limits and groups of one.
 * @module
 */

import type { GroupRow, OverridesDocument, QueueLimits, QueueRow } from "../../observer/stored/documents.ts";
import type { Command } from "../command.ts";
import { type Column, fieldLines, Table } from "../output/table.ts";
import { durationText, label, periodText, timeText } from "../output/text.ts";
import { serviceOf } from "../targets/service.ts";

/** The limits of a queue, by the names of their options. */
export const LIMIT_FIELDS: Readonly<Record<string, keyof QueueLimits>> = {
  "concurrency": "concurrency",
  "limit": "limit",
  "rate": "rate",
  "group-concurrency": "groupConcurrency",
  "group-limit": "groupLimit",
  "group-rate": "groupRate",
};

type RuledRow = OverridesDocument["groups"][number];

/** The command. */
export const QUEUES: Command = {
  name: "queues",
  operands: ["[kind]"],
  summary: "Count the workflows of each queue",
  details: "RUNNING have a slot, and WAITING need one. Under a concurrency, IDLE have begun, and wait for a retry, a " +
    "sleep, a message, a child or an operator. DELAYED are not due yet. With a kind, it also shows the limits, and " +
    "the groups that are paused, have overrides, or have the most jobs. It needs --service. Groups are shown " +
    "only by an observer with data: true and without hide.",
  options: {
    group: { value: "name", help: "Show this group of the kind" },
    overrides: { help: "List all groups of the kind that have overrides or are paused" },
  },
  examples: ["--service http://localhost:8000/observer/", "mail", "mail --group acme"],
  async run(args, { connect, terminal }) {
    const kind = args.operands.length > 0 ? args.kind : undefined;
    if (kind === undefined) args.refuse(["group", "overrides"], "without a kind");
    if (args.has("group")) args.refuse(["overrides"], "with --group");
    const service = serviceOf(await connect(), "show its queues");
    const queues = await service.queues(kind, args.text("group"));
    if (kind !== undefined && queues.length === 0) {
      throw new Error(`No node hosts ${JSON.stringify(kind)} with a queue`);
    }
    if (args.has("overrides")) {
      const groups = await service.overrides(kind!);
      if (args.has("json")) return await terminal.printJson(groups);
      if (groups.length === 0) terminal.note("No group has overrides or is paused.");
      return await terminal.print(new Table(groupColumns<RuledRow>([]), undefined).lines(groups));
    }
    if (args.has("json")) return await terminal.printJson(queues);
    if (queues.length === 0) terminal.note("No kind of workflow has a queue.");
    const hasOverrides = kind === undefined && queues.some(otherOverridesOf);
    const columns = queueColumns(queues);
    if (hasOverrides) columns.push({ title: "OVERRIDES", cell: otherOverridesOf });
    await terminal.print(new Table(columns, undefined).lines(queues));
    for (const { kind, countAgeMs = 0 } of queues) {
      if (countAgeMs >= 1_000) terminal.note(`The counts of ${label(kind)} are ${durationText(countAgeMs)} old.`);
    }
    if (kind === undefined) return;
    await terminal.print(detailsOf(queues[0]!, args.has("group")));
    if (queues[0]!.groups === undefined) terminal.note("Groups are left out: the observer has hide, or lacks data.");
  },
};

/** The column DELAYED appears only if a row has such workflows, because most kinds have no `delay`. */
function countColumns(rows: readonly (QueueRow | GroupRow)[]): Column<QueueRow | GroupRow>[] {
  const columns: Column<QueueRow | GroupRow>[] = [
    { title: "RUNNING", cell: ({ running }) => `${running}` },
    { title: "IDLE", cell: ({ idle }) => `${idle ?? "-"}` },
    { title: "WAITING", cell: ({ waiting }) => `${waiting}` },
  ];
  if (rows.some(({ delayed }) => delayed)) columns.push({ title: "DELAYED", cell: ({ delayed }) => `${delayed ?? 0}` });
  return columns;
}

function queueColumns(queues: readonly QueueRow[]): Column<QueueRow>[] {
  return [
    { title: "KIND", cell: ({ kind }) => label(kind) },
    { title: "STATUS", cell: (row) => statusOf(row) + pausedGroupsOf(row) },
    { title: "SLOTS", cell: (row) => limitOf(row, slotsFieldOf(row)) },
    ...countColumns(queues),
    { title: "LONGEST WAIT", cell: longestWaitOf },
  ];
}

function groupColumns<Row extends RuledRow>(counts: readonly Column<Row>[]): Column<Row>[] {
  return [
    { title: "GROUP", cell: ({ name }) => label(name) },
    { title: "STATUS", cell: statusOf },
    ...counts,
    {
      title: "OVERRIDES",
      cell: ({ overrides = {} }) => overridesText(overrides, (field) => valueText(overrides, field)),
    },
  ];
}

function detailsOf(queue: QueueRow, isOneGroup: boolean): string[] {
  const limits = fieldLines(Object.entries(LIMIT_FIELDS).map(([option, field]) => [option, limitOf(queue, field)]));
  const { hasGroups, groups = [] } = queue;
  if (hasGroups === false || groups.length === 0) return ["", ...limits];
  const table = new Table(groupColumns<GroupRow>(countColumns(groups)), undefined).lines(groups);
  return ["", ...limits, "", ...table, ...isOneGroup ? [] : unlistedOf(queue)];
}

/** A group can be in several of these counts. */
function unlistedOf({ groups = [], otherGroups = 0, pausedGroups = 0, overriddenGroups = 0 }: QueueRow): string[] {
  const paused = pausedGroups - groups.filter(({ isPaused }) => isPaused).length;
  const overridden = overriddenGroups - groups.filter(({ overrides }) => overrides).length;
  return [
    ...otherGroups > 0 ? [`and ${otherGroups} more; --group shows any of them`] : [],
    ...paused > 0 ? [`Paused groups that are not listed: ${paused}; --overrides lists all`] : [],
    ...overridden > 0 ? [`Groups with overrides that are not listed: ${overridden}; --overrides lists all`] : [],
  ];
}

function statusOf({ isPaused, pausedUntil }: QueueRow | RuledRow): string {
  if (!isPaused) return "active";
  return pausedUntil === undefined ? "paused" : `paused until ${timeText(pausedUntil)}`;
}

function pausedGroupsOf({ pausedGroups }: QueueRow): string {
  if (pausedGroups === undefined) return "";
  return `, ${pausedGroups} ${pausedGroups === 1 ? "group" : "groups"} paused`;
}

/** The wait leaves out paused groups, so it is 0 if only their workflows wait. */
function longestWaitOf({ waiting, oldestMs, pausedGroups }: QueueRow): string {
  return waiting === 0 || (oldestMs === 0 && pausedGroups !== undefined) ? "-" : durationText(oldestMs);
}

function slotsFieldOf({ concurrency }: QueueRow): keyof QueueLimits {
  return concurrency === undefined ? "limit" : "concurrency";
}

/** The overrides that the column SLOTS does not show. */
function otherOverridesOf(row: QueueRow): string {
  return overridesText({ ...row.overrides, [slotsFieldOf(row)]: undefined }, (field) => limitOf(row, field));
}

function overridesText(overrides: QueueLimits, textOf: (field: keyof QueueLimits) => string): string {
  const overridden = Object.entries(LIMIT_FIELDS).filter(([, field]) => overrides[field] !== undefined);
  return overridden.map(([option, field]) => `${option} ${textOf(field)}`).join(", ");
}

/** A limit that is in force, and its hosted value if it is overridden. */
function limitOf(row: QueueRow, field: keyof QueueLimits): string {
  if (row.overrides?.[field] === undefined) return (row[field] ?? null) === null ? "-" : valueText(row, field);
  return `${valueText(row, field)} (hosted: ${valueText(row.hosted ?? {}, field)})`;
}

function valueText(limits: QueueLimits, field: keyof QueueLimits): string {
  const value = limits[field] ?? "unlimited";
  return typeof value === "object" ? `${value.count}/${periodText(value.per)}` : `${value}`;
}
