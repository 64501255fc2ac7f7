import { assertEquals } from "@std/assert";
import { Entities } from "@cinema/cinema/durable";
import { inFolder } from "../../support/folder.ts";
import { until } from "../../support/patience.ts";
import { needs } from "../../support/permissions.ts";
import { collect, Items } from "./readers.ts";

needs("read", "write");

Deno.test("a hot reload continues a topic's streams with a reset, and fails no call that is made meanwhile", () =>
  inFolder(async (folder) => {
    const one = await Entities.open(`${folder}/app.db`);
    const early = collect(one.subscribe(Items, "k"));
    one.publish(Items, "k", "before");
    const closed = Array.fromAsync(one.events);
    const reloading = Entities.open(`${folder}/app.db`);
    await closed;
    one.publish(Items, "other", "meanwhile");
    const late = collect(one.subscribe(Items, "k"));
    const two = await reloading;
    await until(() => early.length === 3 && late.length === 2);
    one.publish(Items, "k", "old code");
    two.publish(Items, "k", "new code");
    await one.close();
    await two.close();
    await until(() => early.includes("end") && late.includes("end"));
    assertEquals(early, ["reset", "before", "reset", "old code", "new code", "end"]);
    assertEquals(late, ["reset", "reset", "old code", "new code", "end"]);
  }));
