// Workflows that released commits have stored continue in every phase.

import { SqliteStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { needs } from "../../../support/permissions.ts";
import { inFolder } from "../engines.ts";
import { assertContinues, FORMATS } from "./fixtures/continued.ts";
import { assertPausedQueueContinues } from "./fixtures/paused_queue.ts";
import { assertRerunsContinue } from "./fixtures/reruns.ts";
import { assertStrictContinues } from "./fixtures/strict_continued.ts";

needs("read", "write");

for (const format of FORMATS) {
  for (const strict of [undefined, true]) {
    Deno.test(`workflows of format ${format} continue, and repeat no step that had ended (strict: ${strict})`, () =>
      inFolder(async (folder) => {
        await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
        await assertContinues(store, { format, strict, clock: new ManualClock(2 * 86_400_000) });
      }));
  }
}

Deno.test("stored reruns and delays continue", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await assertRerunsContinue(store);
  }));

Deno.test("a paused queue keeps its pause and the rates of its groups", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await assertPausedQueueContinues(store, new ManualClock());
  }));

Deno.test("strict workflows with branches, shields, time and chance continue", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await assertStrictContinues(store, new ManualClock(3 * 86_400_000));
  }));
