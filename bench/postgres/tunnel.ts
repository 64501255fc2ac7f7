/**
 * Replicas with `listen: false` beside those on TCP, with and without PgBouncer: `deno task bench tunnel`.
 * This process calls, and another one hosts. The setups take turns, and each figure is the median of its rounds.
 *
 * @module
 */

import { delay } from "@std/async";
import { Entities, workflow } from "@cinema/cinema/durable";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { Counter, Counters } from "../../tests/postgres/counters.ts";
import { behindPgBouncer, hasPgBouncer } from "../../tests/postgres/pgbouncer.ts";
import { ReleasedProcess } from "../../tests/rolling/released_process.ts";
import { median } from "../support/median.ts";

const ROUNDS = 5;
const ROUND_MS = 1_000;
const IDLE_MS = 15_000;
const AT_ONCE = 64;

type Act = (entities: Entities, key: string) => Promise<unknown>;

const Orders = workflow("order", async (key: string, { step }) => {
  await step("count", ({ at }) => at(Counters, key).send({ type: "add" }));
  await step("ship", () => "shipped");
});

const call: Act = (entities, key) => entities.at(Counters, key).send({ type: "add" });
const order: Act = async (entities, key) => {
  const run = entities.at(Orders, crypto.randomUUID());
  await run.start(key);
  await run.result();
};

const LOADS: Readonly<Record<string, (entities: Entities) => Promise<number>>> = {
  "workflows/s": (entities) => rateOf(order, entities),
  "calls/s": (entities) => rateOf(call, entities),
  "call in a row, ms": (entities) => latencyOf(entities, 0),
  "lone call, ms": (entities) => latencyOf(entities, 150),
};

function open(url: string, route: string): Promise<Entities> {
  return Entities.open(url, { listen: route === "tunnel" ? false : undefined });
}

async function rateOf(act: Act, entities: Entities): Promise<number> {
  const start = performance.now();
  let count = 0;
  await Promise.all(Array.from({ length: AT_ONCE }, async (_, key) => {
    for (; performance.now() - start < ROUND_MS; count++) await act(entities, `${key}`);
  }));
  return Math.round(1_000 * count / (performance.now() - start));
}

/** The median time of calls that are about `pauseMs` apart. */
async function latencyOf(entities: Entities, pauseMs: number): Promise<number> {
  const times: number[] = [];
  for (const end = performance.now() + ROUND_MS; performance.now() < end;) {
    if (pauseMs > 0) await delay(pauseMs * (0.5 + Math.random()));
    const start = performance.now();
    await call(entities, "0");
    times.push(performance.now() - start);
  }
  return median(times);
}

/** Each setup has a schema of its name, by which its statements are told apart. */
async function measure(server: PostgresServer, urls: Readonly<Record<string, string>>): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const setups: { readonly name: string; readonly entities: Entities; readonly figures: Record<string, number> }[] = [];
  for (const [way, base] of Object.entries(urls)) {
    for (const route of ["tcp", "tunnel"]) {
      const name = `${way}_${route}`;
      const url = `${base}?schema=${name}`;
      await stack.use(new ReleasedProcess({ cwd: ".", program: import.meta.filename! }, "host", url, route)).read();
      const entities = stack.use(await open(url, route));
      await rateOf(order, entities);
      setups.push({ name, entities, figures: {} });
    }
  }
  for (const [load, run] of Object.entries(LOADS)) {
    const results = setups.map((): number[] => []);
    for (let round = 0; round < ROUNDS; round++) {
      for (const [at, { entities }] of setups.entries()) results[at]!.push(await run(entities));
    }
    for (const [at, { figures }] of setups.entries()) figures[load] = Number(median(results[at]!).toFixed(1));
  }
  await server.value("create extension pg_stat_statements; select pg_stat_statements_reset()");
  await delay(IDLE_MS);
  for (const { name, figures } of setups) {
    figures["idle statements/s each"] = Number(
      await server.value(`select round(sum(calls) / extract(epoch from now() - min(stats_reset)) / 2, 1)
        from pg_stat_statements, pg_stat_statements_info where query like '%"${name}".%'`),
    );
  }
  console.table(Object.fromEntries(setups.map(({ name, figures }) => [name, figures])));
}

if (Deno.args[0] === "host") {
  await using entities = await open(Deno.args[1]!, Deno.args[2]!);
  entities.host(Counters, () => new Counter({ count: 0 }));
  entities.host(Orders);
  console.log("ready");
  await Array.fromAsync(Deno.stdin.readable);
} else {
  const settings = ["fsync=on", "shared_preload_libraries=pg_stat_statements"];
  await using server = await PostgresServer.start({ settings });
  if (hasPgBouncer) await behindPgBouncer(server.url, (pooled) => measure(server, { direct: server.url, pooled }));
  else await measure(server, { direct: server.url });
}
