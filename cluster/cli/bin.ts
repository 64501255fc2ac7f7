/**
 * The `cinema` executable of the package on npm.
 * @module
 */

import { runProcess } from "./process.ts";

await runProcess();
