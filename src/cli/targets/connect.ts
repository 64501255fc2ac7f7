/**
 * Opens what `--db` or `--service` names.
 * @module
 */

import { parseStoreLocation, type StoreLocation } from "../../entities/opening/store_location.ts";
import { type Arguments, asUsage } from "../arguments.ts";
import type { CommandContext } from "../command.ts";
import { UsageError } from "../errors.ts";
import { Http } from "./http.ts";
import { openPostgres } from "./postgres.ts";
import { ServiceTarget } from "./service.ts";
import { openSqlite, WHERE_URL_IS } from "./sqlite.ts";
import type { CliTarget } from "./target.ts";

/** What `--db` names. */
export type NamedDatabase = Exclude<StoreLocation, { readonly is: "memory" }>;

/** An option wins over both variables. Nothing else is tried: a change must not reach a store that nobody named. */
export function namedTarget(
  args: Arguments,
  env: CommandContext["env"],
): NamedDatabase | { readonly is: "service"; readonly url: string } {
  const isNamed = args.has("db") || args.has("service");
  const db = isNamed ? args.text("db") : env["CINEMA_DB"] || undefined;
  const service = isNamed ? args.text("service") : env["CINEMA_SERVICE"] || undefined;
  if (db !== undefined && service !== undefined) {
    const advice = isNamed ? "Give only one of" : "CINEMA_DB and CINEMA_SERVICE are both set: choose with one of";
    throw new UsageError(`${advice} --db and --service`);
  }
  if (service !== undefined) return { is: "service", url: service };
  if (db === undefined) {
    throw new UsageError("Name the store with --db or --service, or set CINEMA_DB or CINEMA_SERVICE");
  }
  if (/^https?:/i.test(db)) throw new UsageError("--db names a database: for the URL of an observer, use --service");
  if (db === ":memory:") throw new UsageError("A store in memory can be reached only with --service");
  return asUsage(() => parseStoreLocation(db)) as NamedDatabase;
}

/** See {@linkcode CommandContext.connect}. */
export async function connect(
  args: Arguments,
  { env, ...context }: Pick<CommandContext, "env" | "clock" | "signal" | "cleanUp">,
  purpose: "change" | undefined,
): Promise<CliTarget> {
  const where = namedTarget(args, env);
  if (where.is === "service") return new ServiceTarget(new Http(where.url, env["CINEMA_TOKEN"], context));
  if (where.is === "postgres") return await openPostgres(where.url, context);
  if (purpose === undefined) return await openSqlite(where.path, context);
  const aside = args.command === "retry" ? ". A held workflow is also retried when the service starts" : "";
  throw new UsageError(
    `Only its service can change a SQLite store: use --service with the URL of its observer${aside}. ${WHERE_URL_IS}`,
  );
}
