/**
 * The three kinds of durable work that most programs do. This file imports only the package, so that it runs on every
 * runtime, and at every commit that has queues.
 *
 * @module
 */

import type { Message } from "@cinema/cinema";
import { DurableActor, type Entities, entity, workflow } from "@cinema/cinema/durable";

/** How many callers work at a time. */
const CALLERS = 64;

/** The actors over which the changes are spread. */
const COUNTERS = 100;

/** The name of a workload. */
export type Workload = "a workflow of three steps" | "a durable change" | "a queued job";

interface Add extends Message<number> {
  type: "add";
}

class Counter extends DurableActor<Add, { total: number }> {
  add(): number {
    return ++this.state.total;
  }
}

/** Hosts the workloads in an empty store. Each function does its work `count` times, and checks the results. */
export function hostWorkloads(entities: Entities): Record<Workload, (count: number) => Promise<void>> {
  const [Counters, Flows, Jobs] = [entity<Add>("counter"), workflow<number, number>("flow"), workflow<void>("job")];
  let [serial, changes] = [0, 0];
  let ranJob = (): void => {};
  entities.host(Counters, () => new Counter({ total: 0 }));
  entities.host(Flows, async (total, { step }) => {
    for (const name of ["a", "b", "c"]) total += await step(name, () => 1);
    return total;
  });
  entities.host(Jobs, (_, { step }) => step("run", () => ranJob()), { queue: { concurrency: 50 } });
  return {
    "a workflow of three steps": (count) =>
      repeat(count, async () => {
        const flow = entities.at(Flows, `${serial++}`);
        await flow.start(0);
        expect(await flow.result(), 3);
      }),
    "a durable change": (count) =>
      repeat(count, async () => {
        const n = changes++;
        expect(await entities.at(Counters, `${n % COUNTERS}`).send({ type: "add" }), Math.floor(n / COUNTERS) + 1);
      }),
    "a queued job": async (count) => {
      let left = count;
      const ran = new Promise<void>((resolve) => ranJob = () => void (--left === 0 && resolve()));
      await repeat(count, () => entities.at(Jobs, `${serial++}`).start());
      await ran;
    },
  };
}

async function repeat(count: number, work: () => Promise<unknown>): Promise<void> {
  await Promise.all(Array.from({ length: CALLERS }, async () => {
    while (count-- > 0) await work();
  }));
}

function expect(result: number, expected: number): void {
  if (result !== expected) throw new Error(`Cannot trust the run: it gave ${result} instead of ${expected}`);
}
