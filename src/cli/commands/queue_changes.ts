/**
 * `cinema pause-queue`, `cinema resume-queue` and `cinema limit-queue`.
 * @module
 */

import { type Arguments, parseDuration } from "../arguments.ts";
import type { Command, CommandContext } from "../command.ts";
import { UsageError } from "../errors.ts";
import { serviceOf } from "../targets/service.ts";
import { LIMIT_FIELDS } from "./queues.ts";

const NEEDS = "It needs --service, and an observer with admin: true.";

const GROUP = { group: { value: "name", help: "Only this group, such as a tenant" } };

/** Pauses a queue. */
export const PAUSE_QUEUE: Command = {
  name: "pause-queue",
  operands: ["<kind>"],
  summary: "Let no further workflows of a kind begin",
  details: "Running workflows continue, and new ones wait. Retries, undos and the steps after a wait are paused too. " +
    "The timeouts of workflows that have begun keep running. The pause outlasts restarts. It is safe to repeat. " +
    NEEDS,
  options: { ...GROUP, for: { value: "duration", help: "End the pause after this time, such as 30m or 1h" } },
  examples: ["order --service http://localhost:8000/observer/", "mail --group acme --for 1h"],
  async run(args, context) {
    const forMs = args.duration("for");
    await changeQueue("pause", { forMs: forMs && Math.ceil(forMs) }, args, context);
  },
};

/** Resumes a queue. */
export const RESUME_QUEUE: Command = {
  name: "resume-queue",
  operands: ["<kind>"],
  summary: "End the pause of a queue",
  details: "The waiting workflows begin, as fast as the limits of the queue allow. A group that was paused by its " +
    `name stays paused until you resume it with --group. It is safe to repeat. ${NEEDS}`,
  options: GROUP,
  examples: ["order --service http://localhost:8000/observer/", "mail --group acme"],
  run: (args, context) => changeQueue("resume", {}, args, context),
};

/** Overrides the limits of a queue. */
export const LIMIT_QUEUE: Command = {
  name: "limit-queue",
  operands: ["<kind>"],
  summary: "Override the limits of a queue",
  details: 'An override outlasts restarts and deployments, until you give "hosted" as its value. The other limits ' +
    "stay as they are, and running workflows continue. Before you raise a limit of 1, check that the code does not " +
    `rely on it as a mutex. It is safe to repeat. ${NEEDS}`,
  options: {
    "concurrency": { value: "n", help: 'How many workflows can work at once, or "unlimited"' },
    "limit": { value: "n", help: 'How many can have begun and not ended, or "unlimited"' },
    "rate": { value: "n/duration", help: "How many can begin in a period, such as 100/1m" },
    "group-concurrency": { value: "n", help: "Like --concurrency, for each group" },
    "group-limit": { value: "n", help: "Like --limit, for each group" },
    "group-rate": { value: "n/duration", help: "Like --rate, for each group" },
    "group": { value: "name", help: "Set the --group-* limits for this group alone" },
  },
  examples: [
    "mail --concurrency 2 --rate 100/1m",
    "mail --group acme --group-concurrency 20",
    "mail --concurrency hosted",
  ],
  async run(args, context) {
    if (args.has("group")) {
      args.refuse(
        ["concurrency", "limit", "rate"],
        "with --group: use --group-concurrency, --group-limit or --group-rate",
      );
    }
    const given = Object.entries(LIMIT_FIELDS).filter(([option]) => args.has(option));
    if (given.length === 0) throw new UsageError("Name a limit, as in --concurrency 2 or --group-limit hosted");
    const limits = Object.fromEntries(given.map(([option, field]) => [field, limitIn(args, option)]));
    await changeQueue("limit", { limits }, args, context);
  },
};

/** For each change: its outcome in `--json`, how its report begins, and how that ends if nothing has changed. */
const WORDS = {
  pause: { outcome: "paused", done: "Paused", needless: "was already paused" },
  resume: { outcome: "resumed", done: "Resumed", needless: "was not paused" },
  limit: { outcome: "limited", done: "Changed the limits of", needless: "already had these limits" },
} as const;

async function changeQueue(
  verb: keyof typeof WORDS,
  fields: object,
  args: Arguments,
  context: CommandContext,
): Promise<void> {
  const { outcome, done, needless } = WORDS[verb];
  const { kind } = args;
  const group = args.text("group");
  const service = serviceOf(await context.connect("change"), `${verb} a queue`);
  context.ifInterrupted(`The queue may or may not be ${outcome}: repeat the command`);
  await service.demand("admin", `${verb} a queue`);
  const change = await service.ensure({ action: `${verb}-queue`, kind, group, ...fields });
  const isChanged = change !== undefined;
  if (change?.hint !== undefined) context.terminal.note(change.hint);
  if (args.has("json")) {
    return await context.terminal.printJson([{ kind, group, outcome: isChanged ? outcome : "unchanged" }]);
  }
  const name = `${group === undefined ? "queue" : `group ${JSON.stringify(group)}`} of ${JSON.stringify(kind)}`;
  await context.terminal.print([isChanged ? `${done} the ${name}` : `The ${name} ${needless}`]);
}

/** The value of a limit, as the observer takes it. */
function limitIn(args: Arguments, option: string): unknown {
  if (args.text(option) === "hosted") return "hosted";
  if (args.text(option) === "0") throw new UsageError(`--${option} cannot be 0: to stop workflows, use pause-queue`);
  if (option.endsWith("rate")) return args.parsed(option, 'a rate such as 100/1m, or "hosted"', parseRate);
  return args.parsed(option, 'a whole number of at least 1, "unlimited" or "hosted"', (text) => {
    return text === "unlimited" ? text : parseCount(text);
  });
}

function parseRate(text: string): { readonly count: number; readonly per: number } | undefined {
  const [, amount = "", period = ""] = /^(\d+)\/(.+)$/.exec(text) ?? [];
  const count = parseCount(amount);
  const per = parseDuration(/^[a-z]/.test(period) ? `1${period}` : period);
  return count === undefined || per === undefined ? undefined : { count, per };
}

function parseCount(text: string): number | undefined {
  return /^[1-9]\d{0,14}$/.test(text) ? Number(text) : undefined;
}
