// What each entry point loads when a program imports it. Imports of types and lazy imports do not count.

import { assert, assertEquals } from "@std/assert";
import config from "../../deno.json" with { type: "json" };
import { needs } from "../support/permissions.ts";
import { ROOT } from "../../.tools/lint/source_tree.ts";

needs("read", "run");

interface Module {
  readonly specifier: string;
  readonly dependencies?: readonly { specifier: string; isDynamic?: boolean; code?: { specifier: string } }[];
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
async function loadedBy(entry: string): Promise<string[]> {
  const modules = new Map((await (graph ??= readGraph())).map((module) => [module.specifier, module]));
  const files = new Set([new URL(exports[entry]!, ROOT).href]);
  const packages = new Set<string>();
  for (const file of files) {
    for (const { specifier, isDynamic, code } of modules.get(file)!.dependencies ?? []) {
      if (code === undefined || isDynamic) continue;
      if (code.specifier.startsWith("file:")) files.add(code.specifier);
      else packages.add(specifier);
    }
  }
  return [...[...files].map((file) => file.slice(ROOT.href.length)), ...packages];
}

for (const entry of [".", "./remote", "./cluster", "./telemetry", "./threads", "./client"]) {
  Deno.test(`the entry point "${entry}" loads no durable module`, async () => {
    assertEquals((await loadedBy(entry)).filter((path) => path.startsWith("src/durable/")), []);
  });
}

for (const entry of ["./durable", "./web"]) {
  Deno.test(`the entry point "${entry}" loads neither the cluster nor the PostgreSQL client`, async () => {
    const loaded = await loadedBy(entry);
    assert(loaded.includes("src/durable/store/sqlite/store.ts"));
    assertEquals(loaded.filter((path) => /^(?:cluster\/|remote\/|postgres$|protobufjs)/.test(path)), []);
  });
}
