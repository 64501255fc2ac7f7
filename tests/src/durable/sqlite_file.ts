// Reads and changes a SQLite file behind the back of its store.

import { DatabaseSync } from "node:sqlite";

/** Runs statements in a file that no store has open. */
export function runInFile(path: string, sql: string): void {
  using database = new DatabaseSync(path);
  database.exec(sql);
}

/** How many rows of collections a closed store has in its file, including those that wait to be removed. */
export function itemsIn(path: string): number {
  using database = new DatabaseSync(path);
  return Number(database.prepare("select count(*) as n from item").get()!["n"]);
}

/** The statements that make a copy of a closed store. */
export function sqlOf(path: string): string {
  using database = new DatabaseSync(path);
  const lines = [
    "pragma auto_vacuum = incremental;",
    "pragma journal_mode = wal;",
    `pragma application_id = ${database.prepare("pragma application_id").get()!["application_id"]};`,
    `pragma user_version = ${database.prepare("pragma user_version").get()!["user_version"]};`,
    "begin;",
  ];
  const schema = database.prepare("select type, name, sql from sqlite_schema where sql is not null order by rowid")
    .all();
  for (const { type, sql } of schema) if (type !== "trigger") lines.push(`${sql};`);
  for (const { type, name } of schema) {
    if (type !== "table") continue;
    for (const row of database.prepare(`select * from ${name}`).all()) {
      lines.push(`insert into ${name} values(${Object.values(row).map(literal).join(", ")});`);
    }
  }
  // The rows already have what the triggers would add.
  for (const { type, sql } of schema) if (type === "trigger") lines.push(`${sql};`);
  return `${lines.join("\n")}\ncommit;\n`;
}

/** Formats a value as a SQL literal. */
function literal(value: unknown): string {
  return typeof value === "string" ? `'${value.replaceAll("'", "''")}'` : `${value}`;
}
