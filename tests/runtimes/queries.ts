// The manual's recipes for the queries of Prisma and Supabase, with their real clients and types.

import { assertEquals } from "@std/assert";
import { blocks, read, TSCONFIG } from "./pages.ts";
import type { Project } from "./project.ts";

const PACKAGES = "@prisma/orm-postgres@8.1.0 @supabase/postgrest-js@2.121.0 pg@8.23.1 typescript @types/node";

const program = (database: string, steps: string) => `
import { Rejection } from "@cinema/cinema";
import { Caller, type Database, Entities, workflow } from "@cinema/cinema/durable";
import { defineContract, postgres15, postgresDriver } from "@prisma/orm-postgres/contract-builder";
import prisma from "@prisma/orm-postgres/runtime";
import { PostgrestClient } from "@supabase/postgrest-js";
import pg from "pg";

const url = process.env["DATABASE_URL"]!;
const pool = new pg.Pool({ connectionString: url });
await pool.query("create table ledger(cents int primary key)");
const requiredCapabilities = [...postgres15, ...postgresDriver] as const;
const contract = defineContract({ requiredCapabilities }, ({ field, model, type }) => ({
  models: { Entry: model("Entry", { fields: { cents: field.column(type.Int()).id() } }).sql({ table: "ledger" }) },
}));
const db = prisma({ contract, pg: pool });
let requests = 0;
const supabase = new PostgrestClient("http://127.0.0.1", { fetch: async () => Response.json([++requests]) });

${database}

const Payments = workflow("payment", async (cents: number, { step, transaction }) => {
  await transaction("book", shop, async (tx) => await tx.orm.public.Entry.create({ cents }));
  await transaction("refused", shop, async (tx) => {
    await tx.orm.public.Entry.createAll([{ cents: 1 }]);
    throw new Rejection("Rolled back");
  }).catch(() => {});
  ${steps}
  return [entries, data];
});

await using entities = await Entities.open(url);
entities.host(Payments);
await using caller = await Caller.open(url);
await db.transaction((tx) => caller.start(Payments, "ada", 900, { transaction: sqlIn(tx) }));
console.log(JSON.stringify(await entities.at(Payments, "ada").result()), requests);
await pool.end();
`;

/** Checks the recipes in a project of Node.js that has the package, and runs them if there is a database. */
export async function testQueries(project: Project, url: string | undefined): Promise<void> {
  const recipe = async (page: string, word: string) =>
    blocks(await read(`examples/guide/${page}`), "ts ignore").find((code) => code.includes(word))!;
  const databases = await recipe("sql/transaction_steps.md", "// Prisma");
  const steps = await recipe("reference/runtimes_and_libraries.md", 'supabase.from("orders")');
  const { compilerOptions } = JSON.parse(TSCONFIG);
  await project.sh(`npm install ${PACKAGES}`);
  await project.write({
    "queries.ts": program(databases.slice(databases.indexOf("// Prisma")), steps),
    "tsconfig.json": JSON.stringify({ compilerOptions: { ...compilerOptions, skipLibCheck: true } }),
  });
  await project.sh("npx tsc");
  if (url === undefined) return;
  project.env["DATABASE_URL"] = url;
  assertEquals((await project.run("queries.ts")).split("\n").at(-1), '[[{"cents":900}],[1]] 1');
}
