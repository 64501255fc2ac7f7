/**
 * The table that says in which store each tenant lives. Unlike a hash, it moves nobody when you add a store: you only
 * give that store to new tenants.
 *
 * In a service it is a column of your table of customers. Keep a copy in memory, or every store depends on the
 * database that has it.
 *
 * @module
 */

const STORES: ReadonlyMap<string, string> = new Map([
  ["ada", "east"],
  ["bob", "west"],
  ["cyd", "east"],
  ["dee", "west"],
]);

/** The name of a tenant's store; undefined if there is no such tenant. */
export function storeOf(tenant: string): string | undefined {
  return STORES.get(tenant);
}
