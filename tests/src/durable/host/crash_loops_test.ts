// Each place where code can kill its process, with one process and with several. In virtual time.

import { assertEquals } from "@std/assert";
import { CrashingService, HOUR_MS, Imports, Orders, Previews, Uploaders } from "./crashing_service.ts";

const ORDERS = ["1", "2", "3", "4", "5"];

for (const place of ["step", "code after a step", "code after a sleep", "timer", "tell"] as const) {
  for (const [setup, replicas] of [["one process", undefined], ["three replicas", 3]] as const) {
    Deno.test(`other work finishes and nothing is lost beside deadly code (${place}, ${setup})`, async () => {
      using sim = new CrashingService({ replicas });
      await sim.restart();
      await sim.advance(7_000);
      await sim.run(Promise.all(ORDERS.map((key) => sim.entities.at(Orders, key).start())));
      sim.upload(place, "bad").catch(() => "The process may die before it replies");
      // Replicas may ship the orders early, so the culprit must also stop killing for a minute.
      await sim.die(1);
      await sim.superviseUntil(() => sim.shipped.size === ORDERS.length && sim.now - sim.diedAt > 60_000);
      sim.isFixed = true;
      const results = await sim.run(Promise.all(ORDERS.map((key) => sim.entities.at(Orders, key).result())));
      const isNamed = sim.takeLog().some((line) => line.includes("/bad "));
      assertEquals({ results, isNamed }, { results: ORDERS, isNamed: true });

      if (place === "timer" || place === "tell") {
        await sim.until(() => sim.rendered.length > 0, HOUR_MS);
        assertEquals(await sim.run(sim.entities.at(Previews, "bad").send({ type: "read" })), ["bad"]);
      } else {
        const culprit = sim.entities.at(Imports, "bad");
        if ((await sim.run(culprit.status())).kind === "held") await sim.run(culprit.retry());
        assertEquals(await sim.run(culprit.result(), HOUR_MS), "bad");
      }
    });
  }
}

Deno.test("a deadly tell whose sender survives is not postponed, but the sender can list and drop it", async () => {
  using sim = new CrashingService({ replicas: 2 });
  sim.frontEnd = "a";
  await sim.restart();
  const { entities } = sim;
  await sim.run(entities.at(Uploaders, "ada").send({ type: "upload", place: "tell", file: "bad", to: "bad" }));
  await sim.die(6);
  await sim.until(() => !entities.troubles().next().done);
  const [trouble] = entities.troubles();
  const isDropped = await sim.run(entities.inspect(Previews, "bad").drop(trouble!.id!));
  await sim.advance(60_000);
  await sim.restart();
  await sim.advance(70_000);
  assertEquals(
    { isDropped, running: sim.running, log: sim.takeLog() },
    { isDropped: true, running: ["a", "b"], log: [] },
  );
});
