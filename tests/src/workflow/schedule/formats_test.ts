// Schedules that released commits have stored continue.

import { SqliteStore } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { assertRulesContinue } from "./fixtures/rules.ts";

needs("read", "write");

Deno.test("intervals, dates and a backfill in a stored fixture continue", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await assertRulesContinue(store);
  }));
