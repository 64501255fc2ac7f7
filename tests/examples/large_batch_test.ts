// The manual's recipe for a large batch, on a simulated fleet.

import { assertEquals, assertGreater } from "@std/assert";
import { MemoryStore } from "../../src/durable/mod.ts";
import { Jobs, SHARDS, upTo, Workers } from "../src/sharding/simulated_workers.ts";
import { needs } from "../support/permissions.ts";
import { blockOf, recipeTest } from "./recipes.ts";

needs("read");

const [HOSTS, MAX_STEPS, JOB_MS] = [[..."abcd"], 2, 50];
const PERMITS = HOSTS.length * MAX_STEPS;

recipeTest("the recipe for a large batch runs each job once, and keeps the workers busy", async ({ run }) => {
  const concurrency = 1.5 * PERMITS;
  const options = { maxSteps: MAX_STEPS, queue: { concurrency } };
  // An audited store would make the queue reload its rows in each turn, which takes virtual time.
  const store = new MemoryStore({ shards: SHARDS });
  const sim = await Workers.with(Object.fromEntries(HOSTS.map((host) => [host, options])), store);
  sim.setDelay([1, 2], HOSTS, ["store"]);
  const files = upTo(20 * PERMITS).map((n) => `file-${n}`);
  const at = (kind: typeof Jobs, key: string) => ({
    start: () => sim.entities.get("a")!.at(kind, key).start({ ms: JOB_MS }),
  });
  const recipe = await blockOf("workflows/fleet_of_workers", "files.slice");
  const startAll = await run("", `async () => {${recipe}}`, { entities: { at }, Transcodes: Jobs, files, concurrency });

  const since = sim.now;
  await sim.run(startAll());
  await sim.until(() => sim.attempts.length >= files.length, 60_000);
  assertEquals(sim.attempts.map(({ key }) => key).sort(), files.toSorted());
  // If all jobs are started together, the permits are in use for little over half of the time.
  assertGreater(files.length * JOB_MS / PERMITS / (sim.now + JOB_MS - since), 0.7);
});
