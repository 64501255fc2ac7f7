/**
 * Opens what `--db` or `--service` names.
 * @module
 */

import { whereOf } from "../../../src/durable/opening/where.ts";
import { type Arguments, asUsage } from "../arguments.ts";
import type { Context } from "../command.ts";
import { UsageError } from "../errors.ts";
import { Http } from "./http.ts";
import { openPostgres } from "./postgres.ts";
import { Service } from "./service.ts";
import { openSqlite } from "./sqlite.ts";
import type { Target } from "./target.ts";

interface Surroundings extends Pick<Context, "clock" | "signal" | "cleanUp"> {
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** An option wins over both variables. Nothing else is tried: a change must not reach a store that nobody named. */
export async function connect(
  args: Arguments,
  { env, ...context }: Surroundings,
  purpose: "change" | undefined,
): Promise<Target> {
  const isNamed = args.has("db") || args.has("service");
  const db = isNamed ? args.text("db") : env["CINEMA_DB"] || undefined;
  const service = isNamed ? args.text("service") : env["CINEMA_SERVICE"] || undefined;
  if (db !== undefined && service !== undefined) {
    const advice = isNamed ? "Give only one of" : "CINEMA_DB and CINEMA_SERVICE are both set: choose with one of";
    throw new UsageError(`${advice} --db and --service`);
  }
  if (service !== undefined) return new Service(new Http(service, env["CINEMA_TOKEN"], context));
  if (db === undefined) {
    throw new UsageError("Name the store with --db or --service, or set CINEMA_DB or CINEMA_SERVICE");
  }
  if (/^https?:/i.test(db)) throw new UsageError("--db names a database: for the URL of an observer, use --service");
  if (db === ":memory:") throw new UsageError("A store in memory can be reached only with --service");
  const where = asUsage(() => whereOf(db));
  if (where.is !== "sqlite") return await openPostgres(db, context);
  if (purpose === undefined) return await openSqlite(where.path, context);
  const aside = args.command === "retry" ? ". A held workflow is also retried when the service starts" : "";
  throw new UsageError(
    `Only its service can change a SQLite store: use --service with the URL of its observer${aside}`,
  );
}
