/**
 * The two costs that every feature tends to raise: a short workflow, and the start of a process. This file uses only
 * what every release with workflows has, so that `guard/` can run it at any of them.
 *
 * @module
 */

import { ActorSystem, type Message } from "@cinema/cinema";
import { DurableActor, Entities, entity, SqliteStore, workflow } from "@cinema/cinema/durable";
import { compare, expectHandled, times } from "../support/compare.ts";
import { mayBench } from "../support/permissions.ts";

const WORKFLOWS = times(2_000);
const CALLERS = 64;

interface Add extends Message<number> {
  type: "add";
}

class Counter extends DurableActor<Add, { total: number }> {
  add(): number {
    return ++this.state.total;
  }
}

if (mayBench("read", "write", "run")) {
  const folder = await Deno.makeTempDir();
  globalThis.addEventListener("unload", () => Deno.removeSync(folder, { recursive: true }));
  compareStart(folder);
  compareWorkflows(folder);
}

function compareStart(cwd: string): void {
  const run = async (...args: string[]) => {
    const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, cwd, stderr: "inherit" }).output();
    if (!success) throw new Error(`Cannot run deno ${args.join(" ")}`);
    return Number(new TextDecoder().decode(stdout));
  };
  const program = import.meta.resolve("../start/program.ts");
  const start = () => run("run", "--quiet", "--allow-read", "--allow-write", program);
  let cpuMs: number | undefined;
  compare({
    name: "cost: a process, from the sources to its first durable answer (floor: an empty process)",
    operations: 1,
    unit: "start",
    floor: async () => void await run("eval", "0"),
    // The first process creates the store, and fills Deno's caches.
    prepare: async () => void (cpuMs ??= await start()),
    cinema: async () => void (cpuMs = await start()),
    childCpuMs: () => cpuMs!,
  });
}

function compareWorkflows(folder: string): void {
  const [Counters, Jobs] = [entity<Add>("counter"), workflow<number, number>("job")];
  let runs = 0;
  const forEachKey = async (work: (entities: Entities, key: string) => Promise<void>) => {
    await using system = new ActorSystem();
    await using store = await SqliteStore.open(`${folder}/${++runs}.db`);
    await using entities = await Entities.open(system, { store });
    entities.host(Counters, () => new Counter({ total: 0 }));
    entities.host(Jobs, async (total, { step }) => {
      for (const name of ["a", "b", "c"]) total += await step(name, () => 1);
      return total;
    });
    let next = 0;
    await Promise.all(Array.from({ length: CALLERS }, async () => {
      while (next < WORKFLOWS) await work(entities, `${next++}`);
    }));
  };
  compare({
    name: `cost: a workflow of three steps, ${CALLERS} at a time (floor: four changes of a new durable actor)`,
    operations: WORKFLOWS,
    unit: "short workflows",
    floor: () =>
      forEachKey(async (entities, key) => {
        for (let n = 1; n <= 4; n++) expectHandled(await entities.at(Counters, key).send({ type: "add" }), n);
      }),
    cinema: () =>
      forEachKey(async (entities, key) => {
        const job = entities.at(Jobs, key);
        await job.start(0);
        expectHandled(await job.result(), 3);
      }),
  });
}
