/**
 * Whether loads of large values finish in a heap of 256 MB, on SQLite and PostgreSQL, and what they cost.
 *
 * ```sh
 * deno task test:slow large-values [--only=backlog] [--times=10] [--store=sqlite|postgres] [--node=node]
 * ```
 *
 * `--times` multiplies the counts. For `--node`, run `npm install --ignore-scripts` first.
 *
 * @module
 */

import { parseArgs } from "node:util";
import { PostgresServer } from "../../../../.tools/postgres/server.ts";
import { LOADS } from "./large_loads.ts";

const HEAP_MB = { fill: 2_048, run: 256 } as const;
const TIMEOUT_MS = 900_000;

const text = { type: "string" } as const;
const { values } = parseArgs({ args: Deno.args, options: { only: text, times: text, store: text, node: text } });

/** Returns the figures that the phase has printed, or why it has failed. */
async function runPhase(phase: keyof typeof HEAP_MB, store: string, name: string, count: number): Promise<object> {
  const heap = `--max-old-space-size=${HEAP_MB[phase]}`;
  const flags = values.node === undefined
    ? ["run", "--quiet", "--no-check", "--allow-all", `--v8-flags=${heap}`]
    : [heap];
  const args = [...flags, `${import.meta.dirname}/large_loads.ts`, store, name, `${count}`, phase];
  const [startedAt, signal] = [performance.now(), AbortSignal.timeout(TIMEOUT_MS)];
  const { success, stdout, stderr } = await new Deno.Command(values.node ?? Deno.execPath(), { args, signal }).output();
  const [printed, logged] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)) as [string, string];
  if (success) return { s: Math.round((performance.now() - startedAt) / 100) / 10, ...JSON.parse(printed) };
  return { failure: `${phase}: ${/out of memory/i.exec(logged)?.[0] ?? (logged.slice(-500) || "timed out")}` };
}

for (const [name, load] of Object.entries(LOADS)) {
  if (!new RegExp(values.only ?? "").test(name)) continue;
  for (const database of values.store === undefined ? ["sqlite", "postgres"] : [values.store]) {
    await using stack = new AsyncDisposableStack();
    const store = database === "postgres"
      ? stack.use(await PostgresServer.start()).url
      : `${stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }))}/store.db`;
    const count = Math.round(load.count * Number(values.times ?? 1));
    const filled = load.fill === undefined ? {} : await runPhase("fill", store, name, count);
    const figures = "failure" in filled ? filled : await runPhase("run", store, name, count);
    console.log(`${name} (${count}), ${database}: ${JSON.stringify(figures)}`);
    if ("failure" in figures) Deno.exitCode = 1;
  }
}
