/**
 * How long HTTP requests and signals wait beside busy actors: `deno task bench busy`.
 * @module
 */

import { LOADS } from "../../tests/runtimes/busy/loads.ts";

const rows = [["backlog", 0.1], ["backlog", 200], ...Object.keys(LOADS).map((load) => [load, 20])];
for (const [load, handlerMs] of rows) {
  const args = [
    "run",
    "--allow-all",
    import.meta.resolve("../../tests/runtimes/busy/server.ts"),
    `${load}`,
    `${handlerMs}`,
    "21",
  ];
  const { stdout, code } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  if (code !== 0) Deno.exit(code);
  console.log(`${load}, handlers of ${handlerMs} ms: ${new TextDecoder().decode(stdout).trim()}`);
}
