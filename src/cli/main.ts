/**
 * The command line: `cinema help` lists its commands. This entry is a program, and exports nothing.
 *
 * ```sh
 * deno run --allow-all jsr:@cinema/cinema/cli list order --status held --db data/shop.db
 * ```
 *
 * The exit code is 0 for success, and 2 for wrong usage, in which case nothing was changed. It is 1 for a failure, a
 * timeout, or a list that lacks workflows because they are not indexed yet. SIGHUP, Ctrl-C and SIGTERM give 129, 130
 * and 143, and a closed pipe gives 141.
 *
 * - **Output.** Results go to stdout; errors, hints and progress go to stderr. Times are in UTC. On a terminal, a table
 *   drops columns and shortens its last one to fit, but never shortens a key. Control characters and bidirectional
 *   controls are printed as escapes. Tokens and passwords in errors are replaced by `***`.
 * - **`--json`** prints one object per line, with whole values, and times in ms since 1970. A `Date` becomes its ISO
 *   text, a `Map` a list of pairs, a `Set` a list, a `bigint` a string, bytes a hexadecimal string, and an object of a
 *   registered class its encoded data. Only the reply of an actor can be truncated, which sets `isReplyCut`.
 * - **Input** is plain JSON, up to 16 MiB from stdin. A whole number that JavaScript would round is refused.
 * - **The `outcome`** of a change is `exists`, or the command's past participle, such as `started`, `sent`, `rerun` or
 *   `woken`. With PostgreSQL it is `queued` or `exists`: the change is stored even if no node runs, and a node that
 *   hosts the kind applies it exactly once. If that node refuses the change, it emits `"delivery-failed"`. For a queue,
 *   it is `paused`, `resumed`, `limited` or `unchanged`, and a backfill without a new time is `unchanged` too. Through
 *   a service, a message to a workflow and a repair after which code can run add the new `status`. If the workflow is
 *   then held, `held` has the `error` and a `remedy`. The change was stored, but the exit code is 1.
 * - **A repair with a filter** reports `total`, `changed`, `unchanged`, `failed` and `held`, with the first `errors`
 *   and `holds`, and the new `statuses`. `exempt` has the matches to which it cannot apply; they are not in `total`.
 *   It exits with 1 if a workflow has failed or is held afterwards, or if you decline. Without a terminal and without
 *   `--yes`, it exits with 2. An interruption stops the repair, and its changes so far stay.
 * - **`--wait`** polls up to once a second, and keeps trying for a minute while the service is unreachable. It keeps
 *   waiting for a workflow that is held or paused, and says so.
 * - **Actors with `--db`.** `show` lacks the actor's code, so it prints the state as it was stored, before any
 *   migration, and the actor's timers but not the tells to it. For an actor with events, it prints the last snapshot
 *   (`stateBeforeEvents` in JSON) and the latest events after it.
 * - **The store** is created or upgraded only by `restore`. A SQLite file is locked while a command runs, so its
 *   service cannot start meanwhile.
 * - **A backup** gets its name only once it is complete and on the disk, and only its owner can read it. `-` writes it
 *   to stdout. An existing file is replaced only with `--force`, and only if it is an earlier backup. SIGKILL leaves a
 *   file whose name ends in `.partial`, which you can delete.
 * - **A restore** gives a new SQLite file its name in the same way; SIGKILL leaves a folder with `.partial` in its
 *   name. On PostgreSQL, a restore that fails leaves empty tables, and can be repeated.
 *
 * @module
 */

import { runProcess } from "./process.ts";

if (import.meta.main) await runProcess();
