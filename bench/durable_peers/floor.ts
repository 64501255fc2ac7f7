/**
 * The floors: no actors, no recovery, no group commit. The argument is the URL of a PostgreSQL, or a folder for SQLite.
 *
 * @module
 */

import type { StatementSync } from "node:sqlite";
import { plainSql } from "./plain_sql.ts";
import { serve } from "./serve.ts";

const place = Deno.args[0]!;
if (place.startsWith("postgres:")) {
  const sql = (await import("postgres")).default(place, { onnotice() {} });
  await serve(await plainSql((text, values) => sql.unsafe(text, values, { prepare: true })));
  await sql.end();
} else {
  const db = new (await import("node:sqlite")).DatabaseSync(`${place}/floor.db`);
  db.exec("pragma journal_mode = wal; pragma synchronous = full");
  const prepared = new Map<string, StatementSync>();
  await serve(
    await plainSql((text, values) => {
      if (!prepared.has(text)) prepared.set(text, db.prepare(text.replaceAll("$", "?")));
      return Promise.resolve(prepared.get(text)!.all(...values));
    }),
  );
  db.close();
}
