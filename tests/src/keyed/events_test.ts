import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../mod.ts";
import { Entities } from "../../../src/durable/mod.ts";
import { AuditedStore } from "../../support/audited.ts";

Deno.test("a clean close() ends entities.events without emitting an event", async () => {
  await using system = new ActorSystem();
  const entities = await Entities.open(system, { store: new AuditedStore() });
  const events = Array.fromAsync(entities.events);
  await entities.close();
  assertEquals(await events, []);
});
