// Workflows that released commits have stored continue in every phase.

import { assertContinues, FORMATS } from "../src/workflow/fixtures/continued.ts";
import { assertStrictContinues } from "../src/workflow/fixtures/strict_continued.ts";
import { inStore } from "./clients.ts";

for (const format of FORMATS) {
  for (const strict of [undefined, true]) {
    Deno.test(`Workflows of format ${format} continue, and repeat no step that had ended (strict: ${strict})`, () =>
      inStore(({ store }) => assertContinues(store, { format, strict })));
  }
}

Deno.test("Strict workflows in a stored fixture resume with their branches, shields, time and random values", () =>
  inStore(({ store }) => assertStrictContinues(store)));
