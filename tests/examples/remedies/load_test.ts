// The remedies for actors under load. Those for restarts are in `restart_waits_test.ts`.

import { assertEquals } from "@std/assert";
import { test } from "../../support/pure.ts";
import { act, Stage } from "../../support/scripted.ts";

test("an actor that calls its own method finishes a load under which tells to itself reach their ceiling", async () => {
  const rowsOf = async (way: "tell" | "call") => {
    await using stage = new Stage();
    const addr = await stage.spawn("importer");
    let rows = 0;
    const save = () => rows++;
    const file = act(async () => {
      for (let n = 0; n < 1_000; n++) await (way === "tell" ? addr.doSend(act(save)) : save());
    });
    for (let n = 0; n < 20; n++) addr.doSend(file);
    await stage.clock.advance(20_000);
    return rows;
  };
  assertEquals({ tell: await rowsOf("tell"), call: await rowsOf("call") }, { tell: 0, call: 20_000 });
});
