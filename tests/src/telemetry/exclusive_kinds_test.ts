import { assertEquals } from "@std/assert";
import { startTelemetry } from "../../../src/telemetry/mod.ts";
import { ActorSystem, ask, type ContextOf, MethodActor } from "../../../mod.ts";
import { Entities, entity } from "../../../src/durable/mod.ts";
import { cellOf } from "../../../src/actor/spi.ts";
import { MemoryTelemetry } from "../../support/otel.ts";

class Poller extends MethodActor {
  /** Returns the class that the observer shows. */
  shownClass(_: object, ctx: ContextOf<Poller>): string {
    return cellOf(ctx.address)!.className;
  }
}
const Pollers = entity<Poller>("poller");

Deno.test("telemetry and the observer show the class of an actor with handover", async () => {
  using sdk = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, {});
  entities.hostInMemory(Pollers, () => new Poller(), { handover: () => undefined });
  for (const key of ["first", "second"]) assertEquals(await ask(entities.at(Pollers, key)).shownClass(), "Poller");
  const alive = Object.entries(sdk.metric("cinema.actor.count")).filter(([, [count]]) => count !== 0);
  assertEquals(alive, [["Poller", [2]]]);
});
