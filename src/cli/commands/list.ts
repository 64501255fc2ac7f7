/**
 * `cinema list`: the kinds, the workflows of a kind, or the keys of a kind of actor.
 * @module
 */

import { unixMs } from "../../../src/base/clock.ts";
import type { WorkflowRow } from "../../observer/stored/documents.ts";
import type { Arguments } from "../arguments.ts";
import type { Command, CommandContext } from "../command.ts";
import { PAGE_ROWS, ROWS_DEFAULT } from "../limits.ts";
import { type Column, Table } from "../output/table.ts";
import { durationText, label, tagsText, timeText } from "../output/text.ts";
import type { Filter, ListPage, StoreReader } from "../targets/target.ts";
import { FILTER_OPTIONS, filterOf, FILTERS, noteStepFilter } from "./filter.ts";
import { typeOfKind } from "./lookup.ts";

const PAGING = ["limit", "all", "after"];

/** The command. */
export const LIST: Command = {
  name: "list",
  operands: ["[kind]"],
  summary: "List kinds, workflows or actors",
  details: "Without a kind, it lists the kinds. Workflows are listed newest first, and must match all filters. " +
    "Durable actors are listed by key. Times are in UTC.",
  options: {
    ...FILTER_OPTIONS,
    prefix: { value: "text", help: "Only the actors whose keys begin with this" },
    limit: { value: "n", help: `List at most this many (default: ${ROWS_DEFAULT})` },
    all: { help: "List all of them" },
    after: { value: "cursor", help: "Continue a list where it ended" },
    count: { help: "Print only how many workflows match" },
  },
  examples: [
    "order --status held --db data/shop.db",
    "--service http://localhost:8000/observer/",
    "order --status running,undoing --tag customer=ada --since 2h",
    "order --failing --step charge --count",
    "mail --status undone --error 503 --count",
    "order --all --json | jq -r .key",
  ],
  async run(args, context) {
    if (args.operands.length === 0) return await listKinds(args, context);
    const { kind } = args;
    const filter = filterOf(args);
    if (args.has("count")) args.refuse(PAGING, "with --count");
    if (args.has("all")) args.refuse(["limit"], "with --all");
    const limit = args.has("all") ? Infinity : args.integer("limit", 1) ?? ROWS_DEFAULT;
    const { reader, waiting } = await context.connect();
    const kinds = await reader.kinds();
    if (!kinds.some(({ name }) => name === kind) && (await waiting?.())?.has(kind)) {
      throw new Error(`No node has hosted the kind ${JSON.stringify(kind)} yet, so its rows wait in the inbox`);
    }
    const listing = { kind, limit, args, context };
    if (typeOfKind(kinds, kind) === "actor") return await listActors(reader, listing);
    args.refuse(["prefix"], "for workflows, which are listed by time: filter them by --tag");
    noteStepFilter(filter, context);
    await (args.has("count") ? countWorkflows : listWorkflows)(reader, filter, listing);
  },
};

interface ListColumns {
  readonly kind: string;
  readonly limit: number;
  readonly args: Arguments;
  readonly context: CommandContext;
}

/** The status of a workflow with its flags, without a space, so that `awk` can split a row. */
export function statusText({ status, isFailing, isPaused }: Omit<WorkflowRow, "startedAt">): string {
  return [status, isFailing && "failing", isPaused && "paused"].filter(Boolean).join(",");
}

function detailsText(row: WorkflowRow): string {
  const { error, steps, status, tags, waits, until } = row;
  const marks = [row.isIrreversible && "(irreversible)", row.isCancelPending && "(cancellation pending)"];
  const wait = waits === "delay" ? `(delayed until ${timeText(until)})` : waits === "queue" && "(waits for its queue)";
  // The error of an undone workflow names its step itself.
  const at = status !== "undone" && steps && `${steps.map(label).join(", ")}:`;
  return [...marks, at, error ?? tagsText(tags), wait].filter(Boolean).join(" ");
}

async function listKinds(args: Arguments, { connect, terminal }: CommandContext): Promise<void> {
  args.refuse(Object.keys(LIST.options), "without a kind");
  const target = await connect();
  const waiting = await target.waiting?.() ?? new Map<string, number>();
  const types = new Map((await target.reader.kinds()).map(({ name, type }) => [name, type]));
  const kinds = [...new Set([...types.keys(), ...waiting.keys()])].sort()
    .map((kind) => ({ kind, type: types.get(kind) ?? "unknown", waiting: waiting.get(kind) }));
  if (kinds.length === 0) terminal.note("There are no kinds yet.");
  if (args.has("json")) return await terminal.printJson(kinds);
  const columns: Column<typeof kinds[number]>[] = [
    { title: "KIND", cell: ({ kind }) => label(kind) },
    { title: "TYPE", cell: ({ type }) => type },
  ];
  if (waiting.size > 0) columns.push({ title: "WAITING IN INBOX", cell: ({ waiting = 0 }) => `${waiting}` });
  await terminal.print(new Table(columns, undefined).lines(kinds));
}

/** The error for a list or a count that lacks workflows. */
export const PARTIAL = "Some workflows are missing: those of an import or an earlier release are not indexed yet.";

async function countWorkflows(
  reader: StoreReader,
  filter: Filter,
  { kind, args, context }: ListColumns,
): Promise<void> {
  const { count, isPartial } = await reader.count(kind, filter);
  await (args.has("json") ? context.terminal.printJson([{ kind, count }]) : context.terminal.print([`${count}`]));
  if (isPartial) throw new Error(PARTIAL);
}

async function listWorkflows(reader: StoreReader, filter: Filter, listing: ListColumns): Promise<void> {
  const now = unixMs();
  const columns: Column<WorkflowRow>[] = [
    { title: "KEY", cell: ({ key }) => label(key) },
    { title: "STATUS", cell: statusText },
    { title: "STARTED", cell: ({ startedAt }) => timeText(startedAt), isOptional: true },
    { title: "DURATION", cell: ({ startedAt, endedAt = now }) => durationText(endedAt - startedAt), isOptional: true },
    { title: "DETAILS", cell: detailsText },
  ];
  let isAnyPartial = false;
  await printPages(listing, columns, async (page) => {
    const { workflows, next, isPartial } = await reader.workflows(
      listing.kind,
      filter,
      page,
      !listing.args.has("json"),
    );
    isAnyPartial ||= isPartial;
    return { rows: workflows, next };
  });
  if (isAnyPartial) throw new Error(PARTIAL);
}

async function listActors(reader: StoreReader, listing: ListColumns): Promise<void> {
  const { kind, args } = listing;
  args.refuse([...FILTERS, "count"], `for ${JSON.stringify(kind)}, which is a kind of actor`);
  // The last column of a table is cut, and keys must not be.
  const columns: Column<{ key: string }>[] = [{ title: "KEY", cell: ({ key }) => label(key) }];
  let isEmpty = true;
  await printPages(listing, [...columns, { title: "", cell: () => "" }], async (page) => {
    const { keys, next } = await reader.keys(kind, args.text("prefix") ?? "", page);
    isEmpty &&= keys.length === 0;
    return { rows: keys.map((key) => ({ key })), next };
  });
  if (isEmpty && args.has("prefix")) listing.context.terminal.note("--prefix is case-sensitive.");
}

/** Prints each page before it reads the next, so that a long list needs little memory. */
async function printPages<R extends object>(
  { kind, limit, args, context: { terminal, signal } }: ListColumns,
  columns: readonly Column<R>[],
  read: (page: ListPage) => Promise<{ readonly rows: readonly R[]; readonly next: string | undefined }>,
): Promise<void> {
  const table = new Table(columns, terminal.columns);
  let after = args.text("after");
  let count = 0;
  do {
    const { rows, next } = await read({ after, limit: Math.min(limit - count, PAGE_ROWS) });
    signal.throwIfAborted();
    if (args.has("json")) await terminal.printJson(rows.map((row) => ({ kind, ...row })));
    else await terminal.print(table.lines(rows));
    [after, count] = [next, count + rows.length];
  } while (after !== undefined && count < limit);
  if (after !== undefined) terminal.note(`There are more. Add --all, or continue with --after=${shellWord(after)}`);
  else if (count === 0 && !args.has("json")) terminal.note("Nothing was found.");
}

/** A text as one word of a shell. */
function shellWord(text: string): string {
  return /^[\w.:@/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
