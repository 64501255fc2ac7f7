// Each place where code can kill its process, with one process and with several. In virtual time.

import { assert, assertEquals, assertMatch } from "@std/assert";
import {
  CrashingService,
  HOUR_MS,
  Imports,
  Orders,
  Previews,
  Scans,
  serviceWith,
  Uploaders,
} from "./crashing_service.ts";

const ORDERS = ["1", "2", "3", "4", "5"];
const PLACES = [
  "step",
  "code after a step",
  "code after a sleep",
  "code after a race",
  "code after a failed step",
  "timer",
  "tell",
] as const;

for (const place of PLACES) {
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

for (const [setup, replicas] of [["one process", undefined], ["three replicas", 3]] as const) {
  Deno.test(`a queue continues behind a job whose code is deadly before its first step (${setup})`, async () => {
    using sim = new CrashingService({ replicas });
    sim.hasQueue = true;
    await sim.restart();
    await sim.advance(7_000);
    await sim.run(sim.entities.pauseQueue(Scans));
    for (const key of ["bad", ...ORDERS]) await sim.run(sim.entities.at(Scans, key).start());
    sim.entities.resumeQueue(Scans).catch(() => "The process may die before it replies");
    await sim.die(9);
    await sim.restart();
    await sim.advance(30_000);
    const statuses = await sim.run(Promise.all(ORDERS.map((key) => sim.entities.at(Scans, key).status())));
    assertEquals(statuses.map(({ kind }) => kind), ORDERS.map(() => "done"));
    assert(sim.takeLog().some((line) => line.includes("/scan/bad ")));
  });
}

Deno.test("a deadly tell whose sender survives is postponed, and the sender can list and drop it", async () => {
  using sim = new CrashingService({ replicas: 2 });
  sim.frontEnd = "a";
  await sim.restart();
  const { entities } = sim;
  await sim.run(entities.at(Uploaders, "ada").send({ type: "upload", place: "tell", file: "bad", to: "bad" }));
  await sim.die(7);
  await sim.restart();
  await sim.advance(120_000);
  assertEquals(sim.running, ["a", "b"]);
  assertMatch(sim.takeLog().at(-1)!, /"render" to \/preview\/bad has outlasted \d crashes.* postponed/);
  const [trouble] = entities.troubles();
  assert(await sim.run(entities.inspect(Previews, "bad").drop(trouble!.id!)));
  assertEquals([...entities.troubles()], []);
});

/** A service in which the code of the import "bad" has killed so many processes that it now waits for minutes. */
async function postponingImport(): Promise<CrashingService> {
  const sim = await serviceWith("code after a failed step", ["bad"]);
  await sim.die(9);
  sim.takeLog();
  await sim.restart();
  await sim.advance(1_000);
  return sim;
}

Deno.test("a deadly workflow waits alone, and can be polled and terminated", async () => {
  using sim = await postponingImport();
  assertMatch(sim.takeLog().join("\n"), /^The workflow \/import\/bad was resuming in \d crashes.* postponed[^\n]*$/);
  const culprit = sim.entities.at(Imports, "bad");
  assertEquals((await sim.run(culprit.status(), 1_000)).kind, "running");
  assert(await sim.run(culprit.terminate("It kills its process"), 1_000));
  await sim.advance(HOUR_MS);
  assertEquals(sim.running, ["a"]);
});

for (const isRetried of [true, false]) {
  Deno.test(`after a fix, a postponed workflow continues ${isRetried ? "at retry()" : "by itself"}`, async () => {
    using sim = await postponingImport();
    sim.isFixed = true;
    const culprit = sim.entities.at(Imports, "bad");
    if (isRetried) assert(await sim.run(culprit.retry(), 1_000));
    assertEquals(await sim.run(culprit.result({ timeout: Infinity }), isRetried ? 1_000 : 1_024_000), "bad");
  });
}

Deno.test("routine kills postpone no workflow", async () => {
  using sim = await serviceWith("step", []);
  await sim.run(sim.entities.at(Orders, "1").start());
  await sim.kill(4, 100);
  assertEquals(sim.takeLog().filter((line) => line.includes("was resuming")), []);
  await sim.until(() => sim.shipped.has("1"), 10_000);
});
