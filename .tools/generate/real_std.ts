/**
 * Makes this checkout take `@std` from JSR, in place of the stand-ins. Do not commit what it changes.
 *
 * @module
 */

for (const folder of [".", "tests/browser", "tests/postgres", "tests/properties"]) {
  const path = `${folder}/deno.json`;
  const config = JSON.parse(
    await Deno.readTextFile(path),
    (key, value) => key.startsWith("@std/") ? key.replace(/@std\/\w+/, "jsr:$&@^1") : value,
  );
  delete config.lock; // A frozen lock file would refuse the new packages.
  await Deno.writeTextFile(path, `${JSON.stringify(config, null, 2)}\n`);
}
await Deno.writeTextFile(
  "tests/support/std_testing.ts",
  `export { spy, stub } from "jsr:@std/testing@1/mock";\nexport { FakeTime } from "jsr:@std/testing@1/time";\n`,
);
