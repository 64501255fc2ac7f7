/**
 * The name of the schema in statements. This module has no SQL, because programs without PostgreSQL load it too.
 * @module
 */

/** The schema that statements name, unless {@linkcode inSchema} puts another one in its place. */
export const DEFAULT_SCHEMA = "cinema";

/** Rewrites SQL to use the tables in `schema`. */
export function inSchema(text: string, schema: string): string {
  return text.replaceAll(`${DEFAULT_SCHEMA}.`, `"${schema.replaceAll('"', '""')}".`);
}
