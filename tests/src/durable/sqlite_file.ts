// Changes a SQLite file behind the back of its store.

import { DatabaseSync } from "node:sqlite";

/** Runs statements in a file that no store has open. */
export function runInFile(path: string, sql: string): void {
  using database = new DatabaseSync(path);
  database.exec(sql);
}
