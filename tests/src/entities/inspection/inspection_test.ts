import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, workflow } from "../../../../src/durable/mod.ts";
import { Inspection } from "../../../../src/actor/inspection.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { add, live, Plain } from "../../durable/accounts.ts";

Deno.test("Inspection shows a durable actor by its kind and key, whatever characters the key has", async () => {
  await live(new AuditedStore(), async (entities, clock, system) => {
    const keys = ["ada", "a/b", "<b>\n\u202e\u0007", "x".repeat(1_000)];
    for (const key of keys) await entities.at(Plain, key).send(add(1));
    const views = new Inspection(system).topLevel(10);
    assertEquals(views.map(({ addr }) => addr.id), keys.map((key) => entities.at(Plain, key).id));
    assertEquals(views.map(({ label }) => label), keys.map((key) => `plain/${key}`));
    assertEquals(new Set(views.map(({ className }) => className)), new Set(["PlainAccount"]));
    // Also when it rests, for whoever has kept its address.
    await clock.advance(200_000);
    assertEquals(system.actors, []);
    assertEquals(views.map(({ addr }) => addr.id), keys.map((key) => `/plain/${key}`));
  });
});

Deno.test("Inspection shows a workflow by its kind and key", async () => {
  const Jobs = workflow<number, number>("job");
  await using system = new ActorSystem({ clock: new ManualClock() });
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  entities.host(Jobs, async (n, { sleep }) => await sleep(n).then(() => n));
  await entities.at(Jobs, "17").start(4);
  const [view] = new Inspection(system).topLevel(10);
  assertEquals([view!.addr.id, view!.className], ["/job/17", "Workflow"]);
});
