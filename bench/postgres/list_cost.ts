/**
 * What a page of `entities.list` costs among few and many workflows, and what their index costs a workflow. Each ratio
 * is of two medians, whose samples alternate. The rows of the pages are made in SQL, without journals.
 *
 *     deno task bench workflow-lists [workflows]
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { Entities, type ListOptions, PostgresStore, SqliteStore, type Store, workflow } from "@cinema/cinema/durable";
import { tagHash } from "../../src/store/postgres/schema/sql.ts";
import { tagOf } from "../../src/workflow/index/run_row.ts";
import { interceptedStore } from "../../src/testing/intercepted_store.ts";
import { runInFile } from "../../tests/src/durable/sqlite_file.ts";
import { postgresJs } from "../../tests/postgres/clients.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { inFolder } from "../../tests/support/folder.ts";
import { median } from "../support/median.ts";

const MANY = Number(Deno.args[0] ?? 1_000_000);
const Orders = workflow<number, void>("order");
/** Workflow `n` has started `n` ms after this. */
const START = Date.UTC(2026, 0);

/** Makes a store with so many rows of workflows. */
type Make = (name: string, count: number) => Promise<Store>;

const FILTERS: Readonly<Record<string, (count: number) => ListOptions>> = {
  "the newest": () => ({}),
  "from the middle": (count) => ({ until: START + count / 2 }),
  "a rare status": () => ({ status: "held" }),
  "a rare tag": () => ({ tags: { customer: "ada" } }),
  "a rare status, a common tag": () => ({ status: "held", tags: { shop: "main" } }),
  "a rare status, a rare tag": () => ({ status: "held", tags: { customer: "ada" } }),
  "a rare tag, a common tag": () => ({ tags: { shop: "main", customer: "ada" } }),
};

/** The columns of row `n` from `kind` on. Whatever the count, 100 are held, and 200 have the rare tag. */
function columnsOf(count: number): string {
  const [common, rare] = [tagOf("shop", "main"), tagOf("customer", "ada")];
  return `'order', case when n % ${count / 100} = 0 then 'held' when n % 10 = 1 then 'running' else 'done' end,
    '0', ${START} + n, ${START} + n, '',
    case when n % ${count / 200} = 0 then '${JSON.stringify([common, rare])}' else '${JSON.stringify([common])}' end`;
}

/** The median ms of each side. */
async function medians(rounds: number, sides: readonly (() => Promise<unknown>)[]): Promise<number[]> {
  const samples = sides.map((): number[] => []);
  for (let round = 0; round < rounds; round++) {
    for (let n = 0; n < sides.length; n++) {
      const at = (n + round) % sides.length;
      const startedAt = performance.now();
      await sides[at]!();
      samples[at]!.push(performance.now() - startedAt);
    }
  }
  return samples.map(median);
}

function report(what: string, floor: number, ms: number): void {
  console.log(`${what.padEnd(50)} ${floor.toFixed(2)} ms, ${ms.toFixed(2)} ms: ${(ms / floor).toFixed(2)}x`);
}

async function pages(name: string, make: Make): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const sides: [count: number, Entities][] = [];
  for (const count of [1_000, MANY]) {
    const store = stack.use(await make(`pages_${count}`, count));
    sides.push([count, stack.use(await Entities.open(stack.use(new ActorSystem()), { store }))]);
  }
  for (const [what, filterOf] of Object.entries(FILTERS)) {
    const [few, many] = await medians(
      101,
      sides.map(([count, entities]) => async () => {
        const page = await Array.fromAsync(entities.list(Orders, { ...filterOf(count), limit: 50 }));
        if (page.length !== 50) throw new Error(`The page has ${page.length} workflows`);
      }),
    );
    report(`${name}: ${what}`, few!, many!);
  }
  const startedAt = performance.now();
  const count = await sides[1]![1].count(Orders);
  console.log(`${name}: counting ${count} took ${Math.round(performance.now() - startedAt)} ms`);
}

/** Workflows of three steps, 200 at a time. On the floor's side, their rows are taken out of each commit. */
async function upkeep(name: string, make: Make, tags: number): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const sides: (() => Promise<unknown>)[] = [];
  for (const isIndexed of [false, true]) {
    const store = interceptedStore(stack.use(await make(`upkeep_${tags}_${isIndexed}`, 0)), {
      commit(commit, { actors }) {
        if (!isIndexed) actors.forEach((writes) => writes.run = undefined);
        return commit();
      },
    });
    const entities = stack.use(await Entities.open(stack.use(new ActorSystem()), { store }));
    entities.host(Orders, async (n, { step, tag }) => {
      if (tags > 0) tag({ shop: "main", customer: `${n % 1_000}` });
      for (const name of ["reserve", "charge", "ship"]) await step(name, () => n);
    });
    let next = 0;
    sides.push(() =>
      Promise.all(Array.from({ length: 200 }, async () => {
        const order = entities.at(Orders, `${++next}`);
        await order.start(next);
        await order.result();
      }))
    );
  }
  const [floor, indexed] = await medians(21, sides);
  report(`${name}: 200 workflows with ${tags} tags, indexed`, floor!, indexed!);
}

async function measure(name: string, make: Make): Promise<void> {
  for (const tags of [0, 2]) await upkeep(name, make, tags);
  await pages(name, make);
}

await inFolder((folder) =>
  measure("SQLite", async (name, count) => {
    const path = `${folder}/${name}.db`;
    await (await SqliteStore.open(path)).close();
    if (count > 0) {
      runInFile(
        path,
        `with recursive numbers(n) as (select 1 union all select n + 1 from numbers limit ${count})
        insert into run select 'order/' || n, ${columnsOf(count)} from numbers`,
      );
    }
    return await SqliteStore.open(path);
  })
);

await using server = await PostgresServer.start();
await using client = postgresJs(server.url);
await measure("PostgreSQL", async (schema, count) => {
  const store = await PostgresStore.open(client.client, { schema });
  if (count === 0) return store;
  // One statement for all tags is faster than the trigger.
  await client.run(`alter table ${schema}.run disable trigger run_added;
    insert into ${schema}.run select 'order/' || n, 'order/0', ${
      columnsOf(count)
    } from generate_series(1, ${count}) as n;
    insert into ${schema}.tag select ${tagHash("kind", "value")}, status, started_at, stream
      from ${schema}.run, json_array_elements_text(tags::json)`);
  return store;
});
