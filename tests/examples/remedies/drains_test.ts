// The manual's remedy for a batch of tells in a group restart, in virtual time.

import { assertEquals } from "@std/assert";
import { type Addr, type Context, SupervisorStrategy } from "../../../mod.ts";
import { test } from "../../support/pure.ts";
import { act, boom, type Do, parentOf, Stage } from "../../support/scripted.ts";

const restart = SupervisorStrategy.restart(3, 10_000);

test("no ask times out in a group restart beside a batch of tells from started or from a handler", async () => {
  const timeoutsOf = async (place: "started" | "handler") => {
    await using stage = new Stage();
    let timeouts = 0;
    const addrs = new Map<string, Addr<Do>>();
    const add = act((ctx) => {
      addrs.get("progress")!.send(act(() => {})).catch(() => timeouts++);
      return ctx.sleep(50);
    });
    const load = () => Promise.all(Array.from({ length: 150 }, () => addrs.get("index")!.doSend(add)));
    const started = (ctx: Context<Do>) => place === "started" ? load() : ctx.runLater(0, act(load));
    const children = { index: { capacity: 4 }, loader: { script: { started } }, progress: { strategy: restart } };
    await stage.spawn("search", parentOf(stage.log, addrs, children), { children: "one-for-all" });
    await stage.clock.advance(10_000);
    addrs.get("progress")!.trySend(act(boom));
    await stage.clock.advance(20_000);
    return timeouts;
  };
  assertEquals(await timeoutsOf("started"), 0);
  assertEquals(await timeoutsOf("handler"), 0);
});
