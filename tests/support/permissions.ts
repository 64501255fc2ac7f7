/**
 * Lets plain `deno test` skip what it has no permission for, and count it.
 *
 * Each suite has its own isolate. Without a permission, only `localStorage` can carry a count to the last one.
 *
 * @module
 */

/** The permissions that `deno task test` and `deno task bench` grant. */
export type Permission = "net" | "read" | "write" | "run";

const KEY = `skipped by ${Deno.pid}: `;

const { test } = Deno;
let skipped = 0;

/**
 * Declares what the tests of this file need; call it after the imports. If a permission is missing, they are skipped,
 * except for those with `permissions: "none"`. Returns whether all are granted.
 */
export function needs(...names: Permission[]): boolean {
  const flags = missingFlags(names);
  // An earlier file of the same suite may have needed other permissions.
  Object.assign(Deno, { test });
  if (flags === "") return true;
  const register = (...parts: unknown[]): void => {
    const definition = definitionOf(parts);
    if (definition.permissions === "none") return test(definition);
    record(++skipped);
    test({ ...definition, name: `${definition.name} (needs ${flags})`, ignore: true });
  };
  Object.assign(Deno, { test: Object.assign(register, test) });
  return false;
}

/** Prints one line if this run has skipped a test for lack of a permission. */
export function reportSkipped(): void {
  const keys = Object.keys(localStorage).filter((key) => key.startsWith(KEY));
  const count = keys.reduce((sum, key) => sum + Number(localStorage.getItem(key)), 0);
  // Runs of single files leave their counts behind, so all are removed.
  localStorage.clear();
  if (count > 0) console.log(`Skipped for lack of permissions: ${count} tests. "deno task test" runs them.`);
}

/** The flags of those permissions that are not granted, or an empty string. */
export function missingFlags(names: readonly Permission[]): string {
  const missing = names.filter((name) => Deno.permissions.querySync({ name }).state !== "granted");
  return missing.map((name) => `--allow-${name}`).join(" ");
}

function record(count: number): void {
  localStorage.setItem(KEY + Deno.mainModule, String(count));
}

/** Merges the arguments of any overload of `Deno.test`. */
function definitionOf(parts: readonly unknown[]): Deno.TestDefinition {
  const fields = parts.map((part) =>
    typeof part === "string" ? { name: part } : typeof part === "function" ? { fn: part } : part
  );
  return Object.assign({}, ...fields);
}
