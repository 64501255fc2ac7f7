/**
 * `cinema queues`, `cinema pause-queue` and `cinema resume-queue`.
 * @module
 */

import type { QueueRow } from "../../observer/stored/documents.ts";
import type { Command } from "../command.ts";
import { UsageError } from "../errors.ts";
import { type Column, Table } from "../output/table.ts";
import { durationText, label, timeText } from "../output/text.ts";

/** Lists the queues. */
export const QUEUES: Command = {
  name: "queues",
  operands: [],
  summary: "Count the workflows of each queue",
  details: "RUNNING have a slot, and WAITING need one. Under a concurrency, IDLE have begun, and wait for a retry, a " +
    "sleep, a message, a child or an operator. It needs --service.",
  options: {},
  examples: ["--service http://localhost:8000/observer/"],
  async run(args, { connect, terminal }) {
    const queues = await (await connect()).queues?.();
    if (queues === undefined) {
      throw new UsageError("Only a running service can show its queues: use --service with the URL of its observer");
    }
    if (args.has("json")) return await terminal.printJson(queues);
    if (queues.length === 0) terminal.note("No kind of workflow has a queue.");
    await terminal.print(new Table(COLUMNS, undefined).lines(queues));
  },
};

const COLUMNS: readonly Column<QueueRow>[] = [
  { title: "KIND", cell: ({ kind }) => label(kind) },
  { title: "STATUS", cell: statusOf },
  { title: "SLOTS", cell: ({ concurrency, limit }) => `${concurrency ?? limit ?? "-"}` },
  { title: "RUNNING", cell: ({ running }) => `${running}` },
  { title: "IDLE", cell: ({ idle }) => `${idle ?? "-"}` },
  { title: "WAITING", cell: ({ waiting }) => `${waiting}` },
  { title: "LONGEST WAIT", cell: ({ waiting, oldestMs }) => waiting === 0 ? "-" : durationText(oldestMs) },
];

function statusOf({ isPaused, pausedUntil }: QueueRow): string {
  if (!isPaused) return "active";
  return pausedUntil === undefined ? "paused" : `paused until ${timeText(pausedUntil)}`;
}

/** Pauses a queue. */
export const PAUSE_QUEUE: Command = queueCommand("pause", {
  summary: "Let no further workflows of a kind begin",
  details: "Running workflows continue, and new ones wait. Under a concurrency, retries, undos and the steps after a " +
    "wait are paused too. The pause outlasts restarts.",
});

/** Resumes a queue. */
export const RESUME_QUEUE: Command = queueCommand("resume", {
  summary: "End the pause of a queue",
  details: "The waiting workflows begin, as fast as the limits of the queue allow.",
});

function queueCommand(change: "pause" | "resume", { summary, details }: Pick<Command, "summary" | "details">): Command {
  const [done, needless] = change === "pause" ? ["Paused", "already"] : ["Resumed", "not"];
  return {
    name: `${change}-queue`,
    operands: ["<kind>"],
    summary,
    details: `${details} It is safe to repeat. It needs --service, and an observer with admin: true.`,
    options: {},
    examples: ["order --service http://localhost:8000/observer/"],
    async run(args, context) {
      const { kind } = args;
      const { terminal } = context;
      const { writer } = await context.connect("change");
      context.ifInterrupted(`The queue may or may not be ${change}d: repeat the command`);
      const isChanged = await writer!.changeQueue(change, kind);
      if (args.has("json")) {
        return await terminal.printJson([{ kind, outcome: isChanged ? `${change}d` : "unchanged" }]);
      }
      const queue = `queue of ${JSON.stringify(kind)}`;
      await terminal.print([isChanged ? `${done} the ${queue}` : `The ${queue} was ${needless} paused`]);
    },
  };
}
