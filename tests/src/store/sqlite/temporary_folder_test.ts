// A store in a process that cannot create temporary files, as in a container with a read-only root.

import { fileURLToPath } from "node:url";
import { assertEquals } from "@std/assert";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { runProgram } from "../../../support/program.ts";

needs("read", "write", "run");

const PROGRAM = fileURLToPath(new URL("without_temporary_folder.ts", import.meta.url));

/** On Linux, this folder counts as writable, so SQLite tries no other. But not even root can create a file in it. */
const env = { SQLITE_TMPDIR: "/proc/self/fd" };

function run(operation: string): Promise<object> {
  return inFolder((folder) =>
    runProgram("--no-check", "--allow-read", "--allow-write", PROGRAM, operation, folder, { env })
  );
}

// compact() begins with the same clean-up that a store runs every hour.
Deno.test("the clean-up and the erasure of a large actor need no temporary folder", async () => {
  assertEquals(await run("erase"), { code: 0, stdout: "erased: true\n", stderr: "" });
});

Deno.test("a large import needs no temporary folder", async () => {
  assertEquals(await run("import"), { code: 0, stdout: "8000 mails\n", stderr: "" });
});
