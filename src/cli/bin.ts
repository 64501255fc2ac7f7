/**
 * The `cinema` executable of the package on npm.
 * @module
 */

import process from "node:process";
import { RUNTIMES } from "../../src/base/platform/requirements.ts";

// An older runtime cannot even parse the commands, so they are loaded after this check.
if (typeof AsyncDisposableStack === "undefined") {
  process.stderr.write(`cinema: This runtime is too old; it needs ${RUNTIMES}, or later\n`);
  process.exitCode = 1;
} else {
  const { runProcess } = await import("./process.ts");
  await runProcess();
}
