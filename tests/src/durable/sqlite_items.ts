import { DatabaseSync } from "node:sqlite";

/** How many rows of collections a closed store has in its file, including those that wait to be removed. */
export function itemsIn(path: string): number {
  using database = new DatabaseSync(path);
  return Number(database.prepare("select count(*) as n from item").get()!["n"]);
}
