import { assertEquals } from "@std/assert";
import { ActorSystem, type Clock, type Message } from "../../../../mod.ts";
import { DurableActor, type DurableContext, Entities, entity } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { add, live, Plain } from "../accounts.ts";

interface Arm extends Message {
  type: "arm";
  at: number;
}
interface Ring extends Message {
  type: "ring";
}
const Alarms = entity<Arm | Ring>("alarm");

Deno.test("a timer fires if it becomes due while the store is being scanned for earlier timers", async () => {
  for (let gapMs = 1; gapMs <= 12; gapMs++) {
    const manual = new ManualClock();
    // As on a real clock, time passes between any two looks.
    let looks = 0;
    const clock: Clock = {
      tickMs: 0,
      now: () => manual.now() + looks++,
      schedule: (ms, callback) => manual.schedule(ms, callback),
      yield: () => manual.yield(),
    };
    const rung: string[] = [];
    let began: number | undefined;
    class Alarm extends DurableActor<Arm | Ring, { isArmed: boolean }> {
      arm({ at }: Arm, ctx: DurableContext<Arm | Ring>): void {
        ctx.runLater((began ??= ctx.now) + at - ctx.now, { type: "ring" });
      }
      ring(_: Ring, ctx: DurableContext<Arm | Ring>): void {
        rung.push(ctx.key);
      }
    }
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store: new AuditedStore() });
    entities.host(Alarms, () => new Alarm({ isArmed: true }));
    await entities.at(Alarms, "second").send({ type: "arm", at: 1_000 + gapMs });
    await entities.at(Alarms, "first").send({ type: "arm", at: 1_000 });
    await manual.advance(10_000);
    assertEquals(rung, ["first", "second"], `${gapMs} ms apart`);
  }
});

Deno.test("a timer without delay goes off once, also at time 0 of a test's clock", async () => {
  const store = new AuditedStore();
  for (const isFirst of [true, false]) {
    await live(store, async (entities, clock) => {
      await clock.advance(0);
      const ada = entities.at(Plain, "ada");
      if (isFirst) await ada.send({ type: "later", ms: 0, n: 5 });
      await clock.advance(1);
      assertEquals(await ada.send(add(0)), 5);
    });
  }
});
