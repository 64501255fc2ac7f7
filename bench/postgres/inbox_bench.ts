/**
 * The inbox of one node: the statements that it adds while idle, the delay of a tell while rows keep coming, and a
 * backlog of a million rows. The store has one shard per kind, so both kinds pass through the same outbox.
 *
 * @module
 */

import { ActorSystem, systemClock } from "@cinema/cinema";
import { Caller, DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
import { expectHandled, times } from "../support/compare.ts";
import { inStore, postgresJs, type Trial } from "../../tests/postgres/clients.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";

const BACKLOG = times(1_000_000, 2_000);
const KEYS = 1_000;
const TELLS = times(200, 5);
const IDLE_MS = times(10_000, 1_000);

let added = 0;
let arrived = () => {};
class Counter extends DurableMethodActor<{ total: number }> {
  add(): void {
    this.state.total++;
    added++;
  }
  ping(): void {
    this.state.total++;
    arrived();
  }
}
const [Counters, Others] = [entity<Counter>("counter"), entity<Counter>("other")];

const sleep = (ms: number): Promise<void> => new Promise((resolve) => systemClock.schedule(ms, resolve));

function summary(delays: readonly number[]): string {
  const sorted = delays.toSorted((a, b) => a - b);
  const at = (share: number) => sorted[Math.floor(share * (sorted.length - 1))]!.toFixed(0);
  return `median ${at(0.5)} ms, p99 ${at(0.99)} ms, longest ${at(1)} ms`;
}

/** Ms from the call until the handler runs. */
async function timeTell(caller: Caller): Promise<number> {
  const handled = new Promise<void>((resolve) => arrived = resolve);
  const start = performance.now();
  await caller.tell(Others, "one", { type: "ping" });
  await handled;
  return performance.now() - start;
}

/** Statements a second that the node runs for the inbox, and for anything else. */
async function idleStatements({ run }: Trial): Promise<string> {
  await run("select pg_stat_statements_reset()");
  await sleep(IDLE_MS);
  const [{ inbox, others }] = await run(`select sum(calls) filter (where query ~ 'inbox') as inbox,
    sum(calls) filter (where query !~ 'inbox|pg_stat') as others from pg_stat_statements`) as [Record<string, string>];
  const [forInbox, forOthers] = [inbox, others].map((calls) => (Number(calls) * 1_000 / IDLE_MS).toFixed(1));
  return `${forInbox} statements a second for the inbox, beside ${forOthers} others`;
}

async function drainBacklog({ run, schema }: Trial, caller: Caller): Promise<string> {
  await run(`select count("${schema}".tell('counter', (n % ${KEYS})::text, '{"type":"add"}'))
    from generate_series(1, ${BACKLOG}) as n`);
  const quarters: { rate: number; heap: number }[] = [];
  const delays: number[] = [];
  let from = { at: performance.now(), added };
  for (let heap = 0; quarters.length < 4; await sleep(50 + Math.random() * 100)) {
    delays.push(await timeTell(caller));
    heap = Math.max(heap, Deno.memoryUsage().heapUsed);
    if (added < BACKLOG * (quarters.length + 1) / 4) continue;
    const at = performance.now();
    quarters.push({ rate: (added - from.added) * 1_000 / (at - from.at), heap });
    [from, heap] = [{ at, added }, 0];
  }
  expectHandled(added, BACKLOG);
  const rates = quarters.map(({ rate }) => rate.toFixed(0)).join(", ");
  const heaps = quarters.map(({ heap }) => (heap / 1e6).toFixed(0)).join(", ");
  return `by quarter ${rates} rows a second, and a heap of at most ${heaps} MB; another kind waits ${summary(delays)}`;
}

async function measure(trial: Trial, url: string): Promise<string> {
  const { store, schema, run } = trial;
  await run("create extension pg_stat_statements");
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store });
  for (const kind of [Counters, Others]) entities.host(kind, () => new Counter({ total: 0 }));
  await using application = postgresJs(url);
  await using caller = await Caller.open(application.client, { schema });
  await sleep(1_000);
  const idle = await idleStatements(trial);
  await timeTell(caller);
  const delays: number[] = [];
  while (delays.length < TELLS) delays.push(await sleep(Math.random() * 50).then(() => timeTell(caller)));
  return `\n  idle: ${idle}\n  a busy tell: ${summary(delays)}\n  ${BACKLOG} rows: ${await drainBacklog(
    trial,
    caller,
  )}`;
}

const name = "The inbox of PostgreSQL";
let result: string | undefined;
Deno.bench({ name, n: 1, warmup: 0 }, async () => {
  // Deno runs it more than once, whatever `n` is.
  if (result !== undefined) return;
  await using server = await PostgresServer.start({ settings: ["shared_preload_libraries=pg_stat_statements"] });
  result = await inStore((trial) => measure(trial, server.url), { url: server.url, shards: 1 });
});
globalThis.addEventListener("unload", () => result && console.log(`${name}: ${result}`));
