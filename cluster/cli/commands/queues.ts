/**
 * `cinema pause-queue` and `cinema resume-queue`.
 * @module
 */

import type { Command } from "../command.ts";

/** Pauses a queue. */
export const PAUSE_QUEUE: Command = queueCommand("pause", {
  summary: "Let no further workflows of a kind begin",
  details: "Running workflows continue, and new ones wait. The pause outlasts restarts.",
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
      const [{ kind }, { terminal }] = [args, context];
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
