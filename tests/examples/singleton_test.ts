// The singleton of the page "Cluster sharding", in virtual time. `tests/runtimes/singleton.ts` runs it in real
// processes and threads.

import { assertEquals, assertLess } from "@std/assert";
import { sampleOf } from "../support/long.ts";
import { needs } from "../support/permissions.ts";
import { compile, type Edit, HOSTS, JOB_MS, Mailers, withStrategy } from "./mailers.ts";

needs("read");

const WITH_STOP = withStrategy("stop");
const WITH_RESTARTS = withStrategy("restart(10, 60_000)");

/** Plays a story with several seeds, and returns how many mails were sent twice. */
async function doubledIn(
  story: (mailers: Mailers, seed: number) => Promise<void>,
  ...edits: readonly Edit[]
): Promise<number> {
  const recipe = await compile(...edits);
  let doubled = 0;
  for (let seed = 1; seed <= sampleOf(15); seed++) {
    using mailers = new Mailers(recipe, seed);
    await story(mailers, seed);
    doubled += mailers.doubled;
  }
  return doubled;
}

/** Starts three nodes, and returns when they work. The seed shifts what follows against the running job. */
async function startAll(mailers: Mailers, seed: number): Promise<void> {
  await mailers.start(...HOSTS);
  await mailers.assertWorks();
  await mailers.sim.advance(seed * 883 % JOB_MS);
}

Deno.test("the singleton sends no mail twice while its nodes are replaced", async () => {
  const deploy = async (mailers: Mailers, seed: number): Promise<void> => {
    await startAll(mailers, seed);
    for (const host of HOSTS) {
      await mailers.stop(host);
      await mailers.assertWorks();
      await mailers.sim.advance(seed * 611 % JOB_MS);
      await mailers.start(host);
      await mailers.assertWorks();
    }
  };
  assertEquals(await doubledIn(deploy), 0);
});

Deno.test("the singleton sends no mail twice while its cluster grows from one node, and shrinks to one", async () => {
  const doubled = await doubledIn(async (mailers, seed) => {
    for (const host of HOSTS) {
      await mailers.start(host);
      await mailers.assertWorks();
      await mailers.sim.advance(seed * 883 % JOB_MS);
    }
    for (const _ of HOSTS.slice(1)) {
      await mailers.stop(mailers.worker);
      await mailers.assertWorks();
    }
  });
  assertEquals(doubled, 0);
});

Deno.test("the singleton sends no mail twice if its nodes start together on slow links", async () => {
  const start = async (mailers: Mailers): Promise<void> => {
    mailers.sim.setDelay([20, 100]);
    await mailers.start(...HOSTS);
    await mailers.assertWorks();
    await mailers.stop(mailers.worker);
    await mailers.assertWorks();
  };
  assertEquals(await doubledIn(start), 0);
});

Deno.test("the singleton continues if a node joins and leaves again during one job", async () => {
  const doubled = await doubledIn(async (mailers, seed) => {
    await startAll(mailers, seed);
    const { worker, sim } = mailers;
    await mailers.stop(worker);
    await mailers.assertWorks();
    const job = Promise.withResolvers<void>();
    mailers.fault = () => job.promise;
    await sim.until(() => mailers.fault === undefined);
    await mailers.start(worker);
    await sim.advance(300);
    await mailers.stop(worker);
    await sim.advance(300);
    job.resolve();
    await mailers.assertWorks();
  });
  assertEquals(doubled, 0);
});

const FAULTS: Record<string, () => Promise<void>> = {
  "throws": () => Promise.reject(new Error("The mail server is down")),
  "hangs": () => new Promise(() => {}),
};
for (const [does, fault] of Object.entries(FAULTS)) {
  for (const [actor, edits] of Object.entries({ resumes: [], ends: [WITH_STOP], restarts: [WITH_RESTARTS] })) {
    Deno.test(`the singleton continues after a job that ${does}, if its actor then ${actor}`, async () => {
      using mailers = new Mailers(await compile(...edits), 1);
      await startAll(mailers, 1);
      mailers.fault = fault;
      await mailers.assertWorks(30_000);
      assertEquals({ fault: mailers.fault, doubled: mailers.doubled }, { fault: undefined, doubled: 0 });
    });
  }
}

for (const isFast of [true, false]) {
  Deno.test(`the singleton continues after its node was killed and its port ${isFast ? "closed" : "went silent"}`, async () => {
    const doubled = await doubledIn(async (mailers, seed) => {
      await startAll(mailers, seed);
      const { worker } = mailers;
      mailers.sim.crash(worker, { isFast });
      await mailers.assertWorks(60_000);
      await mailers.start(worker);
      await mailers.assertWorks();
      // This time, the node returns before the others have missed it.
      const next = mailers.worker;
      mailers.sim.crash(next, { isFast });
      await mailers.start(next);
      await mailers.assertWorks(60_000);
    });
    assertEquals(doubled, 0);
  });
}

Deno.test("the singleton works on each side of a partition, and on one node after that has healed", async () => {
  using mailers = new Mailers(await compile(), 1);
  await startAll(mailers, 1);
  const { sim, sent, worker } = mailers;
  const workersWithin = async (ms: number): Promise<number> => {
    const from = sent.length;
    await sim.advance(ms);
    return new Set(sent.slice(from).map(({ host }) => host)).size;
  };
  const partition = sim.partition([worker], HOSTS.filter((host) => host !== worker));
  assertEquals(await workersWithin(40_000), 2);
  partition.heal();
  await sim.advance(60_000);
  assertEquals(await workersWithin(10_000), 1);
  assertLess(sim.now - sent.at(-1)!.at, 2 * JOB_MS);
});
