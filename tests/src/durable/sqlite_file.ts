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
