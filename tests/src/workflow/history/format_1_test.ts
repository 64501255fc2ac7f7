// Histories that commit cafcb1a stored are read.

import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, SqliteStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { orderCode, Orders } from "../fixtures/orders.ts";

needs("read", "write");

Deno.test("history() of a format 1 workflow omits the fields that format 1 did not record", () =>
  inFolder(async (folder) => {
    await using system = new ActorSystem({ clock: new ManualClock(2 * 86_400_000) });
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await store.import((await Deno.open(new URL("../fixtures/format_1.jsonl", import.meta.url))).readable);
    await using entities = await Entities.open(system, { store });
    entities.host(Orders, orderCode([], false));
    // Here that is all that its snapshot covers.
    const { startedAt, entries } = (await entities.at(Orders, "long").history({ limit: 1 }))!;
    assertEquals([startedAt, entries], [undefined, [{ index: 0, kind: "step", name: "charge", status: "done" }]]);
  }));
