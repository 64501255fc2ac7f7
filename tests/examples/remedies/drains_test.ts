// The manual's remedies for what a drain or a restart can lose, in virtual time. Each test also runs the program
// without its remedy, to show that the limit still exists.

import { assertEquals, assertGreater } from "@std/assert";
import { type Addr, type Context, LateReply, SupervisorStrategy } from "../../../mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { act, boom, type Do, parentOf, Stage } from "../../support/scripted.ts";

const restart = SupervisorStrategy.restart(3, 10_000);

async function drain({ system, clock }: Stage): Promise<void> {
  await Promise.all([system.shutdown({ drain: true }), clock.advance(10_000)]);
}

test("a bad row costs a drain no other row with the strategy resume, or after an ask", async () => {
  const rowsWith = async (strategy: SupervisorStrategy, { asksFirst = false } = {}) => {
    await using stage = new Stage();
    let rows = 0;
    const importer = await stage.spawn("importer", {}, { strategy });
    for (let n = 0; n < 10; n++) importer.trySend(act(n === 3 ? boom : () => rows++));
    if (asksFirst) await importer.send(act(() => {}));
    await drain(stage);
    return rows;
  };
  assertEquals({
    restart: await rowsWith(restart),
    resume: await rowsWith(SupervisorStrategy.resume),
    afterAsk: await rowsWith(restart, { asksFirst: true }),
  }, { restart: 3, resume: 9, afterAsk: 9 });
});

test("a child's result survives a drain as a reply, or as a tell to its parent's older sibling", async () => {
  const pagesBy = async (way: "parent" | "sibling" | "reply") => {
    await using stage = new Stage();
    let pages = 0;
    const children = new Map<string, Addr<Do>>();
    const sibling = await stage.spawn("sibling");
    const parent = await stage.spawn("office", parentOf(stage.log, children, { printer: {} }));
    const print = act(async (ctx) => {
      await ctx.sleep(10);
      if (way !== "reply") await { parent, sibling }[way].doSend(act(() => pages++));
    });
    parent.trySend(act(async () => {
      await children.get("printer")!.send(print);
      if (way === "reply") pages++;
    }));
    await drain(stage);
    return pages;
  };
  assertEquals(
    { parent: await pagesBy("parent"), sibling: await pagesBy("sibling"), reply: await pagesBy("reply") },
    { parent: 0, sibling: 1, reply: 1 },
  );
});

test("piped work and its late reply finish if an ask waits for them before the drain", async () => {
  using _log = recordLog();
  const answerOf = async ({ asksFirst }: { asksFirst: boolean }) => {
    await using stage = new Stage();
    const runner = await stage.spawn("runner");
    const built = new LateReply<string>();
    const idle = new LateReply();
    const finish = act(() => {
      built.resolve("built");
      idle.resolve();
    });
    const answer = runner.send(act((ctx) => {
      ctx.pipeToSelf(ctx.sleep(100), () => finish);
      return built;
    })).catch(({ name }) => name);
    if (asksFirst) runner.send(act(() => idle)).then(() => stage.system.shutdown({ drain: true }));
    else stage.system.shutdown({ drain: true });
    await stage.clock.advance(1_000);
    return await answer;
  };
  assertEquals(await answerOf({ asksFirst: false }), "HandlerAbandonedError");
  assertEquals(await answerOf({ asksFirst: true }), "built");
});

test("an actor that registers late in started drains if it checks isAlive", async () => {
  const savesOf = async ({ checks }: { checks: boolean }) => {
    await using stage = new Stage();
    let saves = 0;
    const database = await stage.spawn("database", {
      async started(ctx) {
        await ctx.sleep(50);
        if (!checks || ctx.address.isAlive) ctx.system.register("database", ctx.address);
      },
    });
    database.trySend(act(() => saves++));
    await drain(stage);
    return saves;
  };
  assertEquals(await savesOf({ checks: false }), 0);
  assertEquals(await savesOf({ checks: true }), 1);
});

test("no ask times out in a group restart if started leaves its batch of tells to a handler", async () => {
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
  assertGreater(await timeoutsOf("started"), 0);
  assertEquals(await timeoutsOf("handler"), 0);
});
