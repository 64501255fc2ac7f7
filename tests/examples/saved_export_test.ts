// The doc example that saves an export. Deno buffers `file.writable`, so a sync before its close would miss the end.

import { assertEquals } from "@std/assert";
import { snippetsOf } from "../../.tools/gate/snippets.ts";
import { readText } from "../../.tools/lint/source_tree.ts";
import { SqliteStore } from "../../src/durable/mod.ts";
import { needs } from "../support/permissions.ts";
import { recipeTest } from "./recipes.ts";

needs("read", "write");

recipeTest("the example of export() has written the whole file when it syncs", async ({ run }) => {
  const path = "src/store/sqlite/store.ts";
  const { code } = snippetsOf({ path, text: await readText(path) }).find(({ code }) => code.includes("gzipped"))!;
  const folder = await Deno.makeTempDir();
  try {
    await using store = await SqliteStore.open(`${folder}/app.db`);
    const program = code.replaceAll('"data/app.jsonl.gz"', "target")
      .replace("await file.sync();", "$& const synced = await Deno.readFile(target);");
    const synced = await run(program, "synced", { store, target: `${folder}/app.jsonl.gz` });
    const lines = new Blob([synced]).stream().pipeThrough(new DecompressionStream("gzip"));
    assertEquals(await new Response(lines).text(), await new Response(store.export()).text());
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
