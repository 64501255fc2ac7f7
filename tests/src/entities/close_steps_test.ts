// What a stop cuts off is never the outcome of a step.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, type ContextOf, MethodActor, tell } from "../../../mod.ts";
import { Entities, entity, MemoryStore, workflow } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/mod.ts";
import { Delay } from "../../../src/base/waiting/delay.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

class Renderer extends MethodActor {
  async render({ ms }: { ms: number }, ctx: ContextOf<Renderer>): Promise<string> {
    await ctx.sleep(ms);
    return "pdf";
  }
}
const Renderers = entity<Renderer>("renderer");
const Orders = workflow<void, string>("order");

for (const callee of ["ordinary actor", "actor by key"]) {
  for (const stop of ["shutdown", "close"]) {
    test(`a step that asks an ${callee} through a ${stop} finishes, or runs again`, async () => {
      using _log = recordLog();
      for (const [asksAfter, ms, attempts] of [[0, 6_000, 1], [0, 25_000, 2], [7_000, 25_000, 2]] as const) {
        const clock = new ManualClock();
        const store = new MemoryStore();
        let count = 0;
        const open = async () => {
          const entities = await Entities.open(new ActorSystem({ clock }), { store });
          entities.hostInMemory(Renderers, () => new Renderer());
          const to = callee === "actor by key"
            ? entities.at(Renderers, "a")
            : entities.system.spawn(() => new Renderer());
          entities.host(Orders, (_, { step }) =>
            step("render", async () => {
              count++;
              await new Delay(clock, asksAfter).over;
              return ask(to).render({ ms }, { timeout: 60_000 }).catch(() => "fallback");
            }));
          return entities;
        };
        const first = await open();
        await first.at(Orders, "a").start();
        await clock.advance(100);
        const stopped = stop === "shutdown" ? first.system.shutdown() : first.close();
        await clock.advance(11_000);
        await stopped;
        await first.system.shutdown({ drain: false });

        const second = await open();
        const result = second.at(Orders, "a").result();
        await clock.advance(60_000);
        assertEquals({ result: await result, count }, { result: "pdf", count: attempts });
        await second.close();
        await second.system.shutdown();
      }
    });
  }
}

test("a running step does not delay the signal of a handler that nobody asks", async () => {
  using _log = recordLog();
  const clock = new ManualClock();
  const entities = await Entities.open(new ActorSystem({ clock }), { store: new MemoryStore() });
  entities.host(Orders, (_, { step }) => step("slow", () => new Delay(clock, 9_000).over.then(() => "")));
  let abortedAt: number | undefined;
  class Looper extends MethodActor {
    async loop(_: object, ctx: ContextOf<Looper>): Promise<void> {
      await ctx.sleep(60_000).catch(() => abortedAt = clock.now());
    }
  }
  await entities.at(Orders, "a").start();
  await tell(entities.system.spawn(() => new Looper())).loop();
  await clock.advance(100);
  const stopped = entities.system.shutdown();
  await clock.advance(10_000);
  await stopped;
  assertEquals(abortedAt, 5_100);
});

for (const isAwaited of [true, false]) {
  const name = isAwaited ? "begins while an actor has work" : "is held back if no actor has work";
  test(`in a shutdown, a step whose name has just taken long ${name}`, async () => {
    using _log = recordLog();
    const clock = new ManualClock();
    const entities = await Entities.open(new ActorSystem({ clock }), { store: new MemoryStore({ forgets: false }) });
    const begun: number[] = [];
    const Renders = workflow("render", (ms: number, { step }) =>
      step("render", () => {
        begun.push(ms);
        return new Delay(clock, ms).over;
      }));
    class Desk extends MethodActor {
      wait(): Promise<void> {
        return entities.at(Renders, "100").result();
      }
    }
    entities.host(Renders, { queue: { concurrency: 1 } });
    for (const ms of [20_000, 100]) await entities.at(Renders, `${ms}`).start(ms);
    await clock.advance(19_750);
    if (isAwaited) await tell(entities.system.spawn(() => new Desk())).wait();
    await clock.advance(50);
    await Promise.all([entities.system.shutdown(), clock.advance(11_000)]);
    assertEquals(begun, isAwaited ? [20_000, 100] : [20_000]);
  });
}
