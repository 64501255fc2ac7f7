// package.json repeats parts of deno.json, so that npm and Bun can install the repository from its URL.

import { assertEquals } from "@std/assert";
import config from "../../deno.json" with { type: "json" };
import manifest from "../../package.json" with { type: "json" };

Deno.test("package.json has the name, the version, the entries and the dependency ranges of deno.json", () => {
  assertEquals([manifest.name, manifest.version], [config.name, config.version]);
  const entries = Object.entries(config.exports).map(([entry, source]) => {
    const compiled = source.replace(/^\.(.*)\.ts$/, "./dist$1");
    return [entry, { types: [`${compiled}.d.ts`, "./.ci/source_types.d.ts"], bun: source, default: `${compiled}.js` }];
  });
  assertEquals(manifest.exports, Object.fromEntries(entries));
  const imports: Record<string, string> = config.imports;
  for (const [name, range] of Object.entries(manifest.dependencies)) {
    assertEquals(`npm:${name}@${range}`, imports[name]);
  }
});
