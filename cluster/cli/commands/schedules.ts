/**
 * `cinema schedules` and `cinema delete-schedule`.
 * @module
 */

import type { ScheduleRow } from "../../observer/stored/documents.ts";
import type { Command, CommandContext } from "../command.ts";
import { nameOf, UsageError } from "../errors.ts";
import { type Column, Table } from "../output/table.ts";
import { label, timeText } from "../output/text.ts";
import type { ScheduleTarget } from "../targets/target.ts";

/** Lists the schedules. */
export const SCHEDULES: Command = {
  name: "schedules",
  operands: ["[kind]"],
  summary: "List the schedules of one kind, or of all",
  details: "It includes those of kinds that no node hosts. It needs --service, and an observer with data: true.",
  options: {},
  examples: ["--service http://localhost:8000/observer/", "report --json"],
  async run(args, context) {
    const kind = args.operands.length > 0 ? args.kind : undefined;
    const { terminal } = context;
    const schedules = await (await connect(context)).list(kind);
    if (args.has("json")) return await terminal.printJson(schedules.map((row) => ({ ...row, input: undefined })));
    if (schedules.length === 0) terminal.note("There are no schedules.");
    await terminal.print(new Table(COLUMNS, undefined).lines(schedules));
  },
};

const COLUMNS: readonly Column<ScheduleRow>[] = [
  { title: "KIND", cell: ({ kind }) => label(kind) },
  { title: "NAME", cell: ({ name }) => label(name) },
  { title: "STATUS", cell: (row) => `${row.isPaused ? "paused" : "active"}${row.isUnhosted ? ", no host" : ""}` },
  { title: "CRON", cell: ({ cron, timeZone }) => label(`${cron} (${timeZone})`) },
  { title: "NEXT RUN", cell: ({ next }) => next === undefined ? "-" : timeText(next) },
];

/** Deletes a schedule. */
export const DELETE_SCHEDULE: Command = {
  name: "delete-schedule",
  operands: ["<kind>", "<name>"],
  summary: "Delete a schedule, also of a kind that no node hosts",
  details: "Runs that have begun continue. It needs --service, and an observer with admin: true.",
  options: {},
  examples: ["report daily --service http://localhost:8000/observer/"],
  async run(args, context) {
    const { kind, key: name } = args;
    const { terminal } = context;
    const schedules = await connect(context);
    context.ifInterrupted('The schedule may or may not be deleted: check with "cinema schedules"');
    await schedules.delete(kind, name);
    if (args.has("json")) return await terminal.printJson([{ kind, name, outcome: "deleted" }]);
    await terminal.print([`Deleted the schedule ${nameOf(kind, name)}`]);
  },
};

async function connect(context: CommandContext): Promise<ScheduleTarget> {
  const { schedules } = await context.connect();
  if (schedules !== undefined) return schedules;
  throw new UsageError("Only a running service can reach its schedules: use --service with the URL of its observer");
}
