// What each entry point loads when a program imports it, and what the compiler fetches besides.

import { assert, assertEquals } from "@std/assert";
import config from "../../deno.json" with { type: "json" };
import { needs } from "../support/permissions.ts";
import { ROOT } from "../../.tools/lint/source_tree.ts";

needs("read", "run");

interface Module {
  readonly specifier: string;
  readonly dependencies?: readonly Dependency[];
}

interface Dependency {
  readonly specifier: string;
  readonly isDynamic?: boolean;
  readonly code?: { specifier: string };
  readonly type?: { specifier: string };
}

const exports: Record<string, string> = config.exports;
let graph: Promise<Module[]> | undefined;

async function readGraph(): Promise<Module[]> {
  const imports = Object.values(exports).map((path) => `import "${new URL(path, ROOT)}";`).join("");
  const args = ["info", "--json", "--config=deno.json", `data:text/javascript,${encodeURIComponent(imports)}`];
  const { stdout } = await new Deno.Command(Deno.execPath(), { args, cwd: ROOT, stderr: "inherit" }).output();
  return JSON.parse(new TextDecoder().decode(stdout)).modules;
}

/** The files, by their paths, and the packages, by their names. */
async function reachedFrom(entry: string, targetOf: (of: Dependency) => string | undefined): Promise<string[]> {
  const modules = new Map((await (graph ??= readGraph())).map((module) => [module.specifier, module]));
  const files = new Set([new URL(exports[entry]!, ROOT).href]);
  const packages = new Set<string>();
  for (const file of files) {
    for (const dependency of modules.get(file)!.dependencies ?? []) {
      const target = targetOf(dependency);
      if (target?.startsWith("file:")) files.add(target);
      else if (target !== undefined) packages.add(dependency.specifier);
    }
  }
  return [...[...files].map((file) => file.slice(ROOT.href.length)), ...packages];
}

const loadedBy = (entry: string) =>
  reachedFrom(entry, ({ isDynamic, code }) => isDynamic ? undefined : code?.specifier);
const fetchedFor = (entry: string) => reachedFrom(entry, ({ code, type }) => (code ?? type)?.specifier);

for (const entry of [".", "./remote", "./cluster", "./telemetry", "./threads", "./client"]) {
  Deno.test(`the entry point "${entry}" needs no durable module, even for its types`, async () => {
    assertEquals((await fetchedFor(entry)).filter((path) => /^src\/(?:keyed|store|durable)\//.test(path)), []);
  });
}

Deno.test('the entry point "./keyed" needs no store or workflow, and loads sharding only on demand', async () => {
  assertEquals((await fetchedFor("./keyed")).filter((path) => /^src\/(?:store|durable|workflow)\//.test(path)), []);
  assertEquals((await loadedBy("./keyed")).filter((path) => /^(?:src\/sharding|cluster|remote)\//.test(path)), []);
});

for (const entry of ["./durable", "./web"]) {
  Deno.test(`the entry point "${entry}" loads neither the cluster nor the PostgreSQL client`, async () => {
    const loaded = await loadedBy(entry);
    assert(loaded.includes("src/store/sqlite/store.ts"));
    assertEquals(loaded.filter((path) => /^(?:cluster\/|remote\/|postgres$|protobufjs)/.test(path)), []);
  });
}
