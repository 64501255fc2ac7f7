/**
 * The operations as plain statements, each its own commit: for the floors, and for the application's part in DBOS.
 *
 * @module
 */

import type { Line, Operations } from "./workloads.ts";

/** Runs a statement and returns its rows. */
export type Query = (text: string, values: (string | number)[]) => Promise<Record<string, unknown>[]>;

/** Creates the tables, and returns the operations on them. */
export async function plainSql(query: Query): Promise<Omit<Operations, `${"job" | "work" | "backlog"}/${string}`>> {
  await query("create table if not exists counter(key text primary key, total integer not null)", []);
  for (const table of ["room", "step"]) {
    await query(`create table if not exists ${table}(key text, n integer, body text, primary key (key, n))`, []);
  }
  const record = async (key: string, n: number, value: number): Promise<number> => {
    await query("insert into step values ($1, $2, $3)", [key, n, JSON.stringify(value)]);
    return value;
  };
  return {
    async "counter/add"(key, n) {
      const [row] = await query(
        "insert into counter values ($1, $2) on conflict (key) do update set total = counter.total + $2 returning total",
        [key, n],
      );
      return row!["total"] as number;
    },
    // One commit for the input, and one for each step.
    async "three/run"(key, n) {
      await record(key, 0, n);
      const a = await record(key, 1, n + 1);
      const b = await record(key, 2, a * 2);
      return await record(key, 3, b + 3);
    },
    async "room/append"(key, lines) {
      const values = lines.map((_, n) => `(${n + 1}, $${n + 2})`).join();
      const rows = await query(
        `with last as materialized (select coalesce(max(n), 0) as n from room where key = $1)
         insert into room select $1, last.n + line.column1, line.column2 from last, (values ${values}) as line
         returning n`,
        [key, ...lines.map((line) => JSON.stringify(line))],
      );
      return Math.max(...rows.map(({ n }) => n as number));
    },
    async "room/last"(key, count) {
      const rows = await query("select body from room where key = $1 order by n desc limit $2", [key, count]);
      return rows.map(({ body }): Line => JSON.parse(body as string)).reverse();
    },
  };
}
