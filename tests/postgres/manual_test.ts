// The examples that the gate's step for snippets leaves out, because they need a PostgreSQL in `DATABASE_URL`.

import { assert, assertEquals } from "@std/assert";
import postgres from "postgres";
import { Entities, PostgresStore, workflow } from "@cinema/cinema/durable";
import { databaseSnippetsOf } from "../../.tools/gate/snippets.ts";
import { readSources, readText } from "../../.tools/lint/source_tree.ts";
import { cinema, ok } from "../src/cli/support.ts";
import { sharedStoreOf } from "../src/durable/engines.ts";
import { until } from "../support/patience.ts";
import { newDatabase } from "./clients.ts";

const PAGES = ["examples/guide/sql/start_from_a_transaction.md", "examples/guide/sql/transaction_steps.md"];

const examples = (await readSources(".ts")).filter(({ path }) => path.startsWith("src/")).flatMap(databaseSnippetsOf);

const isOfCaller = ({ path }: { path: string }): boolean => path.startsWith("src/entities/caller/");

/** Runs a snippet on this database, with the client of these tests. Returns the first value of each `console.log`. */
async function run(code: string, url: string): Promise<unknown[]> {
  const program = code
    .replaceAll(/process\.env(\.DATABASE_URL|\["DATABASE_URL"\])!/g, JSON.stringify(url))
    .replaceAll('Deno.env.get("DATABASE_URL")!', JSON.stringify(url))
    .replace(/"npm:(postgres|pg)[^"]*"/, '"$1"');
  const output = "export const logged = []; const console = { log: (value) => logged.push(value), table() {} };";
  return (await import(`data:application/typescript,${encodeURIComponent(`${output} ${program}`)}`)).logged;
}

Deno.test("the programs of the manual and the examples of Caller run on PostgreSQL", async (t) => {
  await using database = await newDatabase();
  const pages = (await readSources(".md")).filter(({ path }) => PAGES.includes(path)).flatMap(databaseSnippetsOf);
  const logged: Record<string, unknown> = {};
  for (const { path, code } of pages) logged[path] = await run(code, database.url);
  assertEquals(logged, { [PAGES[0]!]: [{ kind: "none", done: 0, isPending: true }, "900 paid"], [PAGES[1]!]: [1] });

  // The examples of `Caller` expect a worker, and an order that was started.
  const Orders = workflow("order", ({ cents }: { cents: number }) => Promise.resolve(`${cents} paid`));
  await using entities = await Entities.open(database.url);
  entities.host(Orders);
  await entities.at(Orders, "17").start({ cents: 900 });
  const ofCaller = examples.filter(isOfCaller);
  assert(ofCaller.length > 0);
  for (const { path, line, code } of ofCaller) {
    await t.step(`${path}:${line}`, async () => void await run(code, database.url));
  }
});

Deno.test("the doc examples that need PostgreSQL but no Caller run", async (t) => {
  await using database = await newDatabase();
  const folder = await Deno.makeTempDir();
  try {
    for (const { path, line, code } of examples.filter((example) => !isOfCaller(example))) {
      const program = code.replaceAll(
        /"(?:data\/)?(shop\.(?:db|jsonl))"/g,
        (_, name) => JSON.stringify(`${folder}/${name}`),
      );
      await t.step(`${path}:${line}`, async () => void await run(program, database.url));
    }
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

Deno.test("the mirror table recipe writes the latest state and overwrites no newer row", async () => {
  await using database = await newDatabase();
  const [, recipe] = /## A mirror[^]*?```ts ignore\n([^]*?)```/.exec(
    await readText("examples/guide/recipes/durable_actors.md"),
  )!;
  const program = `${recipe!.replace(/import \{ sql \}.*/, "")}
    import postgres from "postgres";
    import { ask, Entities, entity } from "@cinema/cinema/durable";
    await using sql = postgres(process.env.DATABASE_URL!);
    await sql.unsafe("create table carts(key text primary key, cents int, version int)");
    await sql.unsafe("insert into carts values ('bob', 1, 9)");
    await using entities = await Entities.open(process.env.DATABASE_URL!);
    const Carts = entity("cart");
    entities.host(Carts, () => new Cart({ cents: 0, version: 0 }));
    // A due timer runs before a later message, so adding nothing waits for the mirror.
    for (const key of ["ada", "bob"]) for (const cents of [400, 500, 0]) await ask(entities.at(Carts, key)).add({ cents });
    for (const { cents } of await sql.unsafe("select cents from carts order by key")) console.log(cents);`;
  assertEquals(await run(program, database.url), [900, 1]);
});

Deno.test("the SQL of the manual runs, and its trigger starts a workflow for each usual type of id", async (t) => {
  await using database = await newDatabase();
  await (await Entities.open(database.url)).close();
  await using sql = postgres(database.url, { max: 1, onnotice() {} });
  const blocks = (await readSources(".md")).flatMap(({ text }) => [...text.matchAll(/^```sql\n([^]*?)^```/gm)]);
  for (const id of ["text default 'a'", "bigserial", "uuid default gen_random_uuid()"]) {
    await t.step(id, async () => {
      // Roles belong to the whole server, so nothing is committed.
      await sql.unsafe("begin; create role shop; create role app; create role analyst");
      await sql.unsafe(`create table orders(id ${id}, cents int); ${PostgresStore.script({ schema: "shop" })}`);
      for (const [, block] of blocks) await sql.unsafe(block!);
      const [order] = await sql`insert into orders(cents) values (900) returning id::text`;
      assertEquals((await sql`select from cinema.inbox where kind = 'order' and key = ${order!["id"]}`).count, 1);
      await sql`rollback`;
    });
  }
});

Deno.test("the recipe for many workers makes 1,024 shards, in which restored workflows go on", async () => {
  await using database = await newDatabase();
  const page = await readText("examples/guide/reference/workflow_hosting.md");
  const [, recipe] = /## Many workers[^]*?```ts ignore\n([^]*?)```/.exec(page)!;
  const program = `import postgres from "postgres";
    import { PostgresStore } from "@cinema/cinema/durable";
    await using sql = postgres(process.env.DATABASE_URL!, { onnotice() {} });
    ${recipe}`;
  await run(program, database.url);

  const Videos = workflow<void, string, { type: "approved" }>("video");
  const keys = Array.from({ length: 20 }, (_, n) => `${n}`);
  let transcodes = 0;
  async function openWorker(url: string): Promise<Entities> {
    const entities = await Entities.open(url);
    entities.host(Videos, async (_, { key, step, receive }) => {
      await step("transcode", () => transcodes++);
      await receive("approved");
      return key;
    });
    return entities;
  }
  {
    await using entities = await openWorker(database.url);
    await Promise.all(keys.map(async (key) => {
      const video = entities.at(Videos, key);
      await video.start();
      await until(async () => (await video.status()).waits === "receive approved");
    }));
  }

  const movedUrl = `${database.url}?schema=video`;
  const backup = await ok(cinema(["backup", "-"], { env: { CINEMA_DB: database.url } }));
  await ok(cinema(["restore", "-"], { env: { CINEMA_DB: movedUrl }, stdin: backup }));
  await using entities = await openWorker(movedUrl);
  const results = await Promise.all(keys.map(async (key) => {
    await entities.at(Videos, key).send({ type: "approved" });
    return await entities.at(Videos, key).result();
  }));
  const { shards } = sharedStoreOf(entities.store!);
  assertEquals({ shards, results, transcodes }, { shards: 1_024, results: keys, transcodes: keys.length });
});
