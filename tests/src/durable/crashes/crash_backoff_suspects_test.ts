// The postponement of suspects must not harm work that has caused no crash. In virtual time.

import { assert, assertEquals } from "@std/assert";
import { LEASE_MS } from "../../../../src/keyed/limits.ts";
import { upTo } from "../workers.ts";
import { CrashingService, HOUR_MS, Payments, serviceWith } from "./crashing_service.ts";

/** The number of crashes in each note that processes write from now on. */
function recordCounts(sim: CrashingService): number[] {
  const counts: number[] = [];
  sim.recordNotes((note) => counts.push(JSON.parse(note).opened.length));
  return counts;
}

/** Holds back every commit apart from the note's, so that no message finishes. */
function commitOnlyNotes(sim: CrashingService): void {
  sim.interceptor = {
    commit: (commit, { actors }) =>
      actors.keys().every((entityId) => entityId.startsWith("cinema.shard/")) ? commit() : new Promise(() => {}),
  };
}

for (const replicas of [undefined, 1]) {
  Deno.test(`a workflow whose timeout is postponed starts no step, ${replicas ? "on a replica" : "alone"}`, async () => {
    using sim = new CrashingService({ replicas });
    await sim.restart();
    await sim.run(sim.entities.at(Payments, "17").start());
    await sim.advance(500);
    commitOnlyNotes(sim);
    sim.downtimeMs = HOUR_MS;
    await sim.kill(1, 3_000);
    sim.downtimeMs = 2 * LEASE_MS;
    await sim.kill(2, 3_000);
    sim.interceptor = {};
    sim.isFixed = true;
    await sim.kill(1, 20_000);
    assert(sim.takeLog().some((line) => /timeOut.*postponed/.test(line)));
    assertEquals(sim.charged, []);
  });
}

for (const beside of ["nothing", "a timer that always fails"]) {
  Deno.test(`a backlog that has made progress is not postponed again, beside ${beside}`, async () => {
    using sim = await serviceWith("tell", upTo(20).map(String), "ada");
    if (beside !== "nothing") await sim.run(sim.upload("timer", "failing"));
    await sim.kill(3, 500);
    await sim.kill(1, 8_000);
    assert(sim.takeLog().length > 0);
    await sim.kill(1, 1_500);
    assertEquals(sim.takeLog(), []);
  });
}

Deno.test("early kills do not add up if the backlogs of two actors make progress between them", async () => {
  using sim = await serviceWith("tell", []);
  await sim.run(Promise.all(upTo(80).map((n) => sim.upload("tell", `${n}`, n % 2 === 0 ? "ada" : "bob"))));
  for (const _ of upTo(4)) {
    await sim.kill(2, 500);
    await sim.kill(1, 2_500);
  }
  assertEquals(sim.takeLog(), []);
});

Deno.test("innocent suspects that finish do not clear the crashes of a culprit", async () => {
  using sim = await serviceWith("timer", ["bad", ...upTo(10).map(String)]);
  const counts = recordCounts(sim);
  await sim.superviseUntil(() => new Set(sim.rendered).size === 10, 12 * HOUR_MS);
  assertEquals(counts.filter((count) => count === 0), []);
});

Deno.test("crashes while all suspects are postponed do not lengthen their waits", async () => {
  using sim = await serviceWith("timer", ["first"]);
  for (const n of upTo(10)) {
    await sim.run(sim.upload("timer", `${n}`));
    await sim.kill(1, 200);
  }
  await sim.advance(6_000);
  assertEquals(sim.rendered.length, 11);
});

Deno.test("the wait of a culprit grows although newer overdue timers run from each start", async () => {
  using sim = await serviceWith("timer", ["bad"]);
  sim.renderMs = 25_000;
  await sim.die(4);
  await sim.restart();
  await sim.run(sim.upload("timer", "slow"));
  await sim.kill(1, 0);
  await sim.die(6);
  assert(sim.livesMs.at(-1)! >= 8_000, `The processes lived for ${sim.livesMs} ms`);
});
