/**
 * The formats of a PostgreSQL store's tables. Each change is a new format with a migration, so that what was stored
 * opens in every later version.
 * @module
 */

import { FORMAT_1 } from "./format_1.ts";
import { FORMAT_2 } from "./format_2.ts";
import { FORMAT_3 } from "./format_3.ts";

/** The schema that statements name, unless {@linkcode inSchema} puts another one in its place. */
export const SCHEMA = "cinema";

/** Rewrites SQL to use the tables in `schema`. */
export function inSchema(text: string, schema: string): string {
  return text.replaceAll(`${SCHEMA}.`, `"${schema.replaceAll('"', '""')}".`);
}

/**
 * The statements that make format 1 in an empty schema, then those that migrate each format to the next. A change of
 * the tables adds an entry; those before it stay as they are.
 */
export const FORMATS: readonly string[] = [FORMAT_1, FORMAT_2, FORMAT_3];
