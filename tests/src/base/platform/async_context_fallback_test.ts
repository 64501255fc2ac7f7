// A later Deno may change the private API through which actors enter their async context.

import { assert, assertStringIncludes } from "@std/assert";
import { longTest } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";

needs("read", "run");

const TESTS = [
  "tests/src/actor/async_context_test.ts",
  "tests/src/actor/async_local_storage_test.ts",
  "tests/src/actor/deadlock_test.ts",
  "tests/src/base/waiting/deadlines_context_test.ts",
  "tests/src/actor/runtime/reply_stream_test.ts",
  "tests/src/actor/unhandled_rejections_test.ts",
];

longTest("the tests of async contexts pass on Deno without its private API", async () => {
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["test", "--no-check", "--preload", import.meta.resolve("./without_private_api.ts"), ...TESTS],
    cwd: new URL("../../../../", import.meta.url),
  }).output();
  const output = await new Blob([stdout, stderr]).text();
  assert(success, output);
  assertStringIncludes(output, "The fallback is selected");
});
