/**
 * Makes the archive of the package, which npm and Bun install: `deno task pack <file>`.
 *
 * @module
 */

import { pack } from "./compile.ts";

if (Deno.args.length !== 1) {
  console.error("Usage: deno task pack <file>, such as: deno task pack ../cinema.tgz");
  Deno.exit(2);
}
await pack(Deno.args[0]!);
