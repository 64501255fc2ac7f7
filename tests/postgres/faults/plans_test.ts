// Plans that were made for nearly empty tables, and are still in use when the tables are large.

import { assertEquals, assertLess } from "@std/assert";
import { STATUSES } from "../../../src/store/runs.ts";
import type { Turn } from "../../../src/store/turn.ts";
import { event, state, turn, Writer } from "../../src/durable/engines.ts";
import { rowsTurn } from "../../src/store/row_rules.ts";
import { inStore, postgresJs, type Trial } from "../clients.ts";
import { engineIn } from "../engine_in.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";

/** Each statement below needs fewer pages, and a walk through any table or index many more. */
const PAGES_MAX = 120;
const ROWS = 100_000;
const RUN = { version: "0", startedAt: 0, endedAt: undefined, text: "", added: 0, tags: '["t"]' };

/** Rows from `from` to `to` in every table, all for one shard and actor where the table allows it. */
function rows(from: number, to: number): string {
  return [
    "shard select 'a/' || n, 1, '', 0, null",
    "epoch select 'k/0', -n, '', 0",
    "state select 'a/' || n, 0, 0, '', '1'",
    "snapshot select 'a/' || n, 0, 0, '', '1'",
    "event select 'k/0', -n, 'a/a', n, 0, '', 0, '1'",
    "answered select 'k/a', 'a' || n, '', '1', 0, 9e12",
    "timer select 'k/0', 'a/a', 'a' || n, 9e12 + n, '1'",
    "tell select 'k/0', -n, 0, '', '1'",
    "cursor select 'k/0', 'a' || n, 0",
    "obsolete select 'a/0', 'a/' || n, 0",
    `run select 'a/' || n, 'a/0', 'k', 'running', '0', 0, null, '', '["t"]'`,
    "collection select -n, 'a/' || n, 'x', 1",
    "item select -1, 'a' || n, 0, '1'",
  ].map((part) => `insert into cinema.${part} from generate_series(${from}, ${to}) as n;`).join("\n");
}

/** Uses every part of the store's functions, and returns the most pages that one statement has needed. */
async function mostPages({ engine, run }: Trial): Promise<number> {
  await run("select pg_stat_statements_reset()");
  const writer = await Writer.of(engineIn(engine));
  const shard = engine.shard("k", 0);
  const { position } = writer.claim;
  const timer = { name: "t", dueAt: 1, text: "1" };
  const turns: Partial<Turn>[] = [
    { tells: [{ target: "k/a", text: "1" }], timers: new Map([["t", timer]]), events: [event(position + 1)] },
    { state: state("1"), snapshot: state("1"), answered: { id: "x", content: "", answer: "1", at: 0, until: 1 } },
    { run: { status: "done", version: "0", startedAt: undefined, endedAt: undefined, text: "", added: 0 } },
    { run: { ...RUN, status: "running" } },
    { run: { ...RUN, status: "held" } },
    rowsTurn("k/a", "x", [["a", "1"], ["b", null]], true),
    rowsTurn("k/a", "x", [["a", "2"], ["b", "2"]]),
    {
      handled: { position: position + 1, n: 0 },
      timers: new Map([["t", undefined]]),
      spent: [{ stream: "k/a", id: "x" }],
    },
    { state: state("1"), isCompacted: true },
    { isDeleted: true },
  ];
  for (const fields of turns) assertEquals(await writer.write(turn("k/a", fields)), "stored");
  await writer.write();
  await shard.load("k/a");
  await shard.eventsAfter("k/a", 0);
  await shard.answered("k/a", "x");
  await shard.dueTimers(2, undefined);
  await shard.nextTimerAt(2);
  await shard.tells(undefined);
  await shard.history("k", 0);
  await shard.collections("k/a");
  await shard.rowsAt("a/1", "x", ["a1", "a9"], 100);
  for (const isReverse of [false, true]) {
    await shard.rowsIn("a/1", "x", { low: "", high: "z", isReverse, limit: 5 }, 100);
  }
  await engine.isIndexed("k");
  await engine.unfinishedKinds();
  for (const tag of [undefined, "t"]) {
    const range = { kind: "k", tag, since: 0, before: { startedAt: 0, stream: "a/5" }, limit: 5 };
    await engine.findRuns(range, STATUSES);
    await engine.tallyRuns(range, "running");
  }
  await engine.findUndone({ kind: "k", before: { endedAt: 9, stream: "a/5" }, limit: 5 });
  await shard.countRuns("k");
  await shard.runs("k", "running", undefined);
  await shard.moveCursor("p", 1, writer.claim);
  await shard.cursor("p");
  await shard.markIndexed("k", writer.claim);
  await engine.owned(["k"]);
  await writer.write(turn("k/a", { state: state("1") }));
  await shard.journals("k", undefined);
  await shard.release((await shard.settle(writer.claim)).next!);
  const most = `select max((shared_blks_hit + shared_blks_read)) as pages from pg_stat_statements
    where not toplevel and query !~ 'pg_catalog'`;
  return Number((await run(most) as { pages: string }[])[0]!.pages);
}

for (const analyzed of [0, 1, 20]) {
  Deno.test(`No statement reads a whole table or index that had ${analyzed} rows when it was analyzed`, async () => {
    const settings = ["shared_preload_libraries=pg_stat_statements", "pg_stat_statements.track=all", "autovacuum=off"];
    await using server = await PostgresServer.start({ settings });
    await inStore(async (trial) => {
      await trial.run(`create extension pg_stat_statements; ${rows(1, analyzed)}`);
      await trial.run("vacuum analyze");
      await mostPages(trial);
      await trial.run(rows(analyzed + 1, ROWS));
      assertLess(await mostPages(trial), PAGES_MAX);
    }, { url: server.url, schema: "cinema", client: (url) => postgresJs(url, { max: 1 }) });
  });
}
