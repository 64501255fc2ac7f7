// Repairs that Cinema resends, because a connection has broken or the owner was killed.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, Rejection } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  workflow,
  type WorkflowRef,
} from "@cinema/cinema/durable";
import { Simulation } from "@cinema/cinema/testing";
import { hang, repairsOf } from "../../workflow/jobs.ts";

const DAY = 86_400_000;
const KEYS = ["1", "2", "3", "4", "5", "6"];
type How = "fails" | "sleeps" | "hangs" | "is stuck";
const Jobs = workflow<How, void>("job");

class Invoice extends DurableMethodActor<{ isOpen: boolean }> {
  open(_: object, ctx: DurableContextOf<Invoice>): void {
    ctx.runLater(1, { type: "remind" });
  }
  remind(): void {
    throw new Error("No address");
  }
}
const Invoices = entity<Invoice>("invoice");

/** The replica a makes the calls, and b and c own the workflows and the actors. */
async function cluster() {
  const sim = new Simulation({ seed: 1 });
  const store = new MemoryStore({ shards: 4 });
  const attempts: string[] = [];
  const start = (name: string) =>
    sim.start(name, async (process) => {
      const node = new ClusterNode(name, process.addr, process);
      await node.join(["a:7000"]);
      const system = new ActorSystem({ ...process, onUnobservedFailure() {} });
      const entities = await Entities.open(system, { node, store: process.reach(store, "db") });
      if (name === "a") return entities;
      entities.host(Invoices, () => new Invoice({ isOpen: true }));
      entities.host(Jobs, async (how, { key, sleep, step }) => {
        await step("work", () => {
          attempts.push(key);
          if (how === "fails") throw new Rejection("No");
          return how === "sleeps" ? undefined : hang();
        }, how === "is stuck" ? { undo: hang } : {});
        await sleep(DAY);
        await sleep(DAY);
      }, { strict: true, rerun: "skip" });
      return entities;
    });
  const a = await start("a");
  await start("b");
  await start("c");
  await sim.advance(5_000);
  const forAll = <T>(call: (job: WorkflowRef<How, void, never>) => Promise<T>) =>
    Promise.all(KEYS.map((key) => call(a.at(Jobs, key))));
  return {
    ...{ sim, a, attempts, forAll },
    async startAll(how: How) {
      await sim.run(forAll((job) => job.start(how)));
      await sim.advance(100);
      attempts.length = 0;
    },
    /** Makes calls that take effect. Their answers are lost with the connections, or with the owner c. */
    async withLostAnswers<T>(call: () => Promise<T>, fault: "cut" | "kill" = "cut") {
      sim.setDelay([300, 300], ["b", "c"], ["a"]);
      const answers = call();
      await sim.advance(200);
      sim.forgetConnections(["a"], ["b", "c"]);
      if (fault === "kill") sim.crash("c");
      sim.setDelay([1, 1], ["b", "c"], ["a"]);
      const first = await sim.run(answers);
      await sim.advance(100);
      return first;
    },
    [Symbol.dispose]() {
      for (const host of sim.running) sim.crash(host);
    },
  };
}

const each = <T>(value: T) => KEYS.map(() => value);

for (const fault of ["cut", "kill"] as const) {
  Deno.test(`a rerun() whose answer is lost (${fault}) starts one run, returns true, and is reported`, async () => {
    using service = await cluster();
    const repairs = repairsOf(service.a);
    await service.startAll("fails");
    assertEquals(await service.withLostAnswers(() => service.forAll((job) => job.rerun()), fault), each(true));
    assertEquals({ runs: service.attempts.toSorted(), reports: repairs.length }, { runs: KEYS, reports: KEYS.length });
  });
}

Deno.test("each repair of a workflow whose answer is lost takes effect once, and returns its first answer", async () => {
  using service = await cluster();
  const { sim, attempts, forAll, withLostAnswers } = service;
  await service.startAll("sleeps");
  assertEquals(await withLostAnswers(() => forAll((job) => job.wake())), each(true));
  assertEquals(await sim.run(forAll(async (job) => (await job.status()).waits)), each("sleep#2"));
  for (const repair of ["pause", "resume", "terminate", "delete"] as const) {
    assertEquals(await withLostAnswers(() => forAll((job) => job[repair]())), each(true), repair);
  }

  await service.startAll("is stuck");
  assertEquals(await withLostAnswers(() => forAll((job) => job.retry())), each(true));
  assertEquals(attempts.toSorted(), KEYS, "retry() aborts one attempt");
  await sim.run(forAll((job) => job.cancel()));
  assertEquals(await withLostAnswers(() => forAll((job) => job.skip("work"))), each(true));
  assertEquals(await sim.run(forAll(async (job) => (await job.status()).kind)), each("undoing"), "the undo still runs");
  assertEquals(await withLostAnswers(() => forAll((job) => job.skip("work"))), each(true));
});

Deno.test("an inspector's retry() and drop() whose answers are lost return true, and are reported", async () => {
  using service = await cluster();
  const { sim, a } = service;
  const repairs = repairsOf(a);
  await sim.run(ask(a.at(Invoices, "1")).open({}));
  await sim.advance(100);
  const invoice = a.inspect(Invoices, "1");
  const { id } = (await sim.run(Array.fromAsync(invoice.pending())))[0]!;
  assertEquals(await service.withLostAnswers(() => invoice.retry(id)), true);
  assertEquals(await service.withLostAnswers(() => invoice.drop(id)), true);
  assertEquals(repairs.map((line) => line.split(" ")[0]), ["retry", "drop"]);
});

Deno.test("repairs whose first attempts never arrive take effect in order, before the calls behind them", async () => {
  using service = await cluster();
  const { sim, a } = service;
  await service.startAll("sleeps");
  sim.forgetConnections(["a"], ["b", "c"]);
  const answers = KEYS.map(async (key) => {
    const job = a.at(Jobs, key, { idempotencyKey: "next" });
    const calls = await Promise.all([job.pause(), job.resume(), job.terminate(), job.start("sleeps")]);
    return { calls, status: (await job.status()).kind };
  });
  assertEquals(await sim.run(Promise.all(answers)), each({ calls: [true, true, true, true], status: "running" }));
});
