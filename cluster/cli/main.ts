/**
 * The command line: `cinema list | show | start | send | cancel | retry | backup`. This entry is a program, and exports
 * nothing.
 *
 * ```sh
 * deno run --allow-all jsr:@cinema/cinema/cli list order --status held --db data/shop.db
 * ```
 *
 * @module
 */

import { runProcess } from "./process.ts";

if (import.meta.main) await runProcess();
