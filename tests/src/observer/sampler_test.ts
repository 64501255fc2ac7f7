import { assertEquals } from "@std/assert";
import { LagMeter } from "../../../src/actor/runtime/reporting/lag_meter.ts";
import { DurableStoresView } from "../../../src/observer/durable_view.ts";
import { Sampler } from "../../../src/observer/sampler.ts";
import type { ObserverState } from "../../../src/observer/state.ts";
import { Troubles } from "../../../src/observer/troubles.ts";
import { SupervisorStrategy } from "../../../mod.ts";
import { Inspected } from "../../../src/entities/keyed/inspected.ts";
import { Inspection } from "../../../src/actor/inspection.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { act, boom, Stage } from "../../support/scripted.ts";

/** A sampler of a system in virtual time, with what it looks at. */
function make({ system, clock }: Stage): { look: () => ObserverState; glance: () => ObserverState; lag: LagMeter } {
  const inspection = new Inspection(system);
  const troubles = new Troubles(() => {});
  inspection.listenForTroubles(troubles);
  const lag = new LagMeter(clock);
  const durable = new DurableStoresView(new Inspected(), clock);
  const sampler = new Sampler({ name: "shop", inspection, troubles, lag, cluster: undefined, durable, clock });
  return { look: () => JSON.parse(sampler.look()), glance: () => JSON.parse(sampler.glance()), lag };
}

Deno.test("Sampler.look reports the system, its actors, dead letters and failures", async () => {
  await using stage = new Stage();
  const { look } = make(stage);
  const addr = await stage.spawn("a", {}, { strategy: SupervisorStrategy.restart(3, 1_000) });
  addr.doSend(act(boom));
  await stage.clock.settle();
  const { at, elapsedMs, system, actors, actorsOmitted, deadLetters, failures, cluster } = look();
  assertEquals([elapsedMs, actorsOmitted, cluster, at > 0], [0, 0, null, true]);
  assertEquals(system, {
    name: "shop",
    actors: 1,
    queued: 0,
    handledPerSecond: 0,
    failures: 1,
    restarts: 1,
    deadLetters: 1,
    lagMs: 0,
  });
  assertEquals(actors.map(({ id, restarts, lastFailure }) => [id, restarts, lastFailure?.error]), [
    ["/a", 1, "Error: boom"],
  ]);
  assertEquals(deadLetters.map(({ id, type, reason }) => [id, type, reason]), [["/a", "do", "failed"]]);
  assertEquals(failures.map(({ id, error }) => [id, error]), [["/a", "Error: boom"]]);
});

Deno.test("Sampler.look computes per-actor and total message rates since the last sample", async () => {
  await using stage = new Stage();
  const { look } = make(stage);
  const rates = () => {
    const { elapsedMs, system, actors } = look();
    return [elapsedMs, system.handledPerSecond, ...actors.map(({ handledPerSecond }) => handledPerSecond)];
  };
  const [a, b] = [await stage.spawn("a"), await stage.spawn("b")];
  for (let n = 0; n < 5; n++) await a.send(act(() => n));
  assertEquals(rates(), [0, 0, 0, 0]);
  for (let n = 0; n < 5; n++) await a.send(act(() => n));
  await b.send(act(() => 0));
  await stage.clock.advance(2_000);
  assertEquals(rates(), [2_000, 3, 2.5, 0.5]);
  await stage.clock.advance(1_000);
  assertEquals(rates(), [1_000, 0, 0, 0]);
});

Deno.test("Sampler.look reports a zero rate for a very short interval or a newly seen actor", async () => {
  await using stage = new Stage();
  const { look } = make(stage);
  const a = await stage.spawn("a");
  look();
  await a.send(act(() => 0));
  await stage.clock.advance(3);
  assertEquals([look().system.handledPerSecond, look().actors[0]!.handledPerSecond], [0, 0]);
  const b = await stage.spawn("b");
  await b.send(act(() => 0));
  await stage.clock.advance(1_000);
  assertEquals(look().actors.map(({ handled, handledPerSecond }) => [handled, handledPerSecond]), [[1, 0], [1, 0]]);
  await b.send(act(() => 0));
  await stage.clock.advance(1_000);
  assertEquals(look().actors.map(({ handledPerSecond }) => handledPerSecond), [0, 1]);
});

Deno.test("Sampler.look reports a zero rate for an actor omitted from the previous sample", () => {
  const clock = new ManualClock();
  const addr = { id: "/a" };
  const view = { addr, label: "a", className: "A", status: "idle", queued: 0, capacity: 1, restarts: 0, childCount: 0 };
  let shown: object[] = [];
  const inspection = { topLevel: () => shown, topLevelCount: 1, living: 1, turns: 0 } as unknown as Inspection;
  const troubles = new Troubles(() => {});
  const durable = new DurableStoresView(new Inspected(), clock);
  const sampler = new Sampler({
    name: "",
    inspection,
    troubles,
    lag: new LagMeter(clock),
    cluster: undefined,
    durable,
    clock,
  });
  let now = 0;
  clock.now = () => now;
  const rates = [];
  for (const isShown of [true, true, false, true, true]) {
    now += 1_000;
    shown = isShown ? [{ ...view, taken: now / 100 }] : [];
    rates.push((JSON.parse(sampler.look()) as ObserverState).actors[0]?.handledPerSecond);
  }
  assertEquals(rates, [0, 10, undefined, 0, 10]);
});

Deno.test("Sampler.glance reuses the last state for 250 ms", async () => {
  await using stage = new Stage();
  const { look, glance } = make(stage);
  const first = glance();
  await stage.spawn("a");
  await stage.clock.advance(249);
  assertEquals(glance(), first);
  await stage.clock.advance(1);
  assertEquals([glance().system.actors, glance().elapsedMs], [1, 250]);
  await stage.spawn("b");
  assertEquals([glance().system.actors, look().system.actors, glance().system.actors], [1, 2, 2]);
});

Deno.test("Sampler.look reports the event loop lag since the last sample", async () => {
  await using stage = new Stage();
  const { look, lag } = make(stage);
  let isBlocked = false;
  const now = stage.clock.now.bind(stage.clock);
  stage.clock.now = () => isBlocked ? now() + 312.34 : now();
  lag.start();
  look();
  isBlocked = true;
  await stage.clock.advance(100);
  isBlocked = false;
  assertEquals([look().system.lagMs, look().system.lagMs], [312.3, 0]);
  lag.stop();
});
