import { assertEquals } from "@std/assert";
import config from "../../deno.json" with { type: "json" };
import { ROOT } from "../../.tools/lint/source_tree.ts";
import { needs } from "../support/permissions.ts";

needs("read", "run");

Deno.test("importing the library adds no listener, and the first ActorSystem adds them once", async () => {
  const entries = Object.entries(config.exports).filter(([name]) => name !== "./cli");
  const program = `
    const added = [];
    globalThis.addEventListener = (name) => added.push(name);
    for (const url of ${JSON.stringify(entries.map(([, path]) => new URL(path, ROOT)))}) await import(url);
    const byImport = added.splice(0);
    const { ActorSystem } = await import("${new URL("mod.ts", ROOT)}");
    new ActorSystem();
    const byFirst = added.splice(0);
    new ActorSystem();
    console.log(JSON.stringify({ byImport, byFirst, bySecond: added }));`;
  const args = ["eval", "--config=deno.json", program];
  const { stdout } = await new Deno.Command(Deno.execPath(), { args, cwd: ROOT, stderr: "inherit" }).output();
  assertEquals(JSON.parse(new TextDecoder().decode(stdout)), {
    byImport: [],
    byFirst: ["unhandledrejection", "rejectionhandled", "error"],
    bySecond: [],
  });
});
