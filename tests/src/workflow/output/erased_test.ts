import { assert, assertEquals } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, workflow } from "@cinema/cinema/durable";
import { OUTPUT_KEPT_MS } from "../../../../src/workflow/limits.ts";
import { ManualClock, Simulation } from "@cinema/cinema/testing";
import { AuditedStore } from "../../../support/audited.ts";

const Answers = workflow("answer", async (text: string, { step }) => {
  await step("ask", ({ output }) => output.getWriter().write(text));
  return text;
});

async function typesOf(output: ReadableStream<{ type: string }>): Promise<string> {
  return (await Array.fromAsync(output, ({ type }) => type)).join();
}

for (const eraser of ["delete", "start"] as const) {
  Deno.test(`a reader is reset if ${eraser}() erases the output of an ended workflow while it opens`, async () => {
    const sim = new Simulation({ seed: 1, delayMs: [1, 1] });
    const store = new AuditedStore();
    const open = (host: string) =>
      sim.start(host, async (process) => {
        const node = new ClusterNode(host, process.addr, process);
        await node.join(["worker:7000"]);
        return await Entities.open(new ActorSystem(process), { store: process.reach(store), node });
      });
    const worker = await open("worker");
    worker.host(Answers, { rerun: "wait" });
    const web = await open("web");
    await sim.advance(2_000);
    sim.setDelay([50, 50], ["web"], ["worker"]);

    const reads: string[] = [];
    for (let leadMs = 0; leadMs <= 250; leadMs += 25) {
      const answer = worker.at(Answers, `${leadMs}`);
      await sim.run(answer.start("first").then(() => answer.result()));
      const read = typesOf(web.at(Answers, answer.key).output()).catch(() => "deleted");
      await sim.advance(leadMs);
      await sim.run(answer[eraser]("second"));
      reads.push(await sim.run(read));
    }
    assert(!reads.includes("ended"), `A reader took the output for empty: ${reads.join("; ")}`);
    assert(reads.includes("reset,ended"), `No reader met the erasure: ${reads.join("; ")}`);
    for (const host of sim.running) sim.crash(host);
  });
}

Deno.test("a new reader of an output that has expired gets only the end", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  entities.host(Answers);
  const answer = entities.at(Answers, "a");
  await answer.start("first");
  await clock.advance(OUTPUT_KEPT_MS + 60_000);
  const read = typesOf(answer.output());
  await clock.settle();
  assertEquals(await read, "ended");
});
