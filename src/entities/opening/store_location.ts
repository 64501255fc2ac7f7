/**
 * Parses the first argument of `Entities.open` into a store location.
 * @module
 */

import { pathOf } from "../../store/sqlite/path.ts";
import { platform } from "./server_platform.ts";

/** Where entities keep their data. */
export type StoreLocation =
  | { readonly is: "memory" }
  | { readonly is: "sqlite"; readonly path: string }
  | { readonly is: "postgres"; readonly url: string };

const LOCATION_HINT = "pass the path of a SQLite file or a postgres:// URL";

/**
 * Parses a path or a URL. Error messages never include a URL, because it may contain a password.
 *
 * @throws {TypeError} If the value is neither, or looks like a mistake.
 */
export function parseStoreLocation(given: unknown): StoreLocation {
  const text = given instanceof URL ? given.href : given;
  // A template literal turns an unset variable into the string "undefined" or "null".
  if (text === undefined || text === null || text === "" || text === "undefined" || text === "null") {
    throw new TypeError(
      `Cannot open ${
        JSON.stringify(text)
      }: ${LOCATION_HINT}. If it comes from an environment variable, that is not set. ` +
        "For a store in memory, call Entities.open() without an argument",
    );
  }
  if (typeof text !== "string") throw new TypeError(`Cannot open a value of the type ${typeof text}: ${LOCATION_HINT}`);
  if (/^postgres(ql)?:\/\//i.test(text)) return { is: "postgres", url: text };
  if (/[^\w+]postgres(ql)?:\/\//i.test(text)) {
    const remedy = "remove what comes before it, such as a quote, a space, a variable's name or a command";
    throw new TypeError(
      `Cannot open a PostgreSQL URL that does not begin with postgres:// or postgresql://: ${remedy}`,
    );
  }
  if (/(^|[\s;])(host|server|dbname|password)\s*=/i.test(text)) {
    throw new TypeError(
      "Cannot open a list of connection settings: write it as postgres://user:password@host/database",
    );
  }
  const scheme = /^[\s"']*((?!file:)[a-z][a-z\d+.-]+:)\/\//i.exec(text)?.[1];
  if (scheme !== undefined) throw new TypeError(`Cannot open a ${scheme} URL: ${LOCATION_HINT}`);
  if (/^postgres(ql)?:|^[^/\\]+:[^/\\]*@/i.test(text)) {
    throw new TypeError(
      "Cannot open what looks like a part of a URL: write it as postgres://user:password@host/database",
    );
  }
  if (/^(\$\w+|%\w+%|undefined|null)([/\\]|$)/.test(text)) {
    throw new TypeError(
      `Cannot open "${text}": it begins with a variable that is not expanded or not set. ` +
        'If the name is meant so, write "./" before it',
    );
  }
  if (text === ":memory:") {
    throw new TypeError('Cannot open ":memory:": for a store in memory, call Entities.open() without an argument');
  }
  return { is: "sqlite", path: pathOf(given as string | URL) };
}

/** The parameters of a URL that select a store. The others only say how to connect to it. */
const IDENTIFYING_PARAMETERS = ["host", "port", "dbname", "user", "schema", "options"];

/** Returns a stable identity for a store, which does not depend on the password or the connection settings. */
export function storeIdentityOf(location: StoreLocation): string | undefined {
  if (location.is === "memory") return undefined;
  if (location.is === "sqlite") return platform.absolutePath(location.path);
  // The user name is part of the identity, because connection poolers use it to select the tenant.
  const [, user = "", target, query] = /:\/\/(?:([^:/?]*)[^/?]*@)?([^?]*)(.*)/s.exec(location.url.trimEnd())!;
  const parameters = new URLSearchParams(query);
  parameters.delete("schema", "public");
  return JSON.stringify([user, target, ...IDENTIFYING_PARAMETERS.map((name) => parameters.get(name))]);
}
