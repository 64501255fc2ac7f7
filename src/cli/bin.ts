/**
 * The `cinema` executable of the package on npm.
 * @module
 */

import { checkRuntime } from "../../src/base/platform/requirements.ts";

// An older runtime cannot even parse the commands, so they are loaded after this check.
checkRuntime();
const { runProcess } = await import("./process.ts");
await runProcess();
