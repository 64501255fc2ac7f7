// Needs its own isolate: it replaces the statistics of the heap.

import process from "node:process";
import { assertEquals, assertLess } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { HostedWorkflowKind } from "../../../../src/workflow/run/hosted_workflow_kind.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";

function useHeap(share: number) {
  process.getBuiltinModule("node:v8").getHeapStatistics = () =>
    ({ "used_heap_size": share * 4e9, "heap_size_limit": 4e9 }) as never;
}

/** Runs a burst of workflows with quick steps. Returns how many were between their steps at once, and the replays. */
async function burst(usedShare: number) {
  useHeap(usedShare);
  let [between, most, replays] = [0, 0, -700];
  const Mails = workflow("mail", async (_: void, { step }) => {
    replays++;
    await step("render", () => most = Math.max(most, ++between));
    await step("send", () => between--);
  });
  await using system = new ActorSystem({ clock: new ManualClock() });
  await using entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
  entities.host(Mails);
  const mails = Array.from({ length: 700 }, (_, n) => entities.at(Mails, `${n}`));
  await Promise.all(mails.map((mail) => mail.start()));
  await Promise.all(mails.map((mail) => mail.result()));
  return { most, replays };
}

Deno.test("under low memory, workflows are parked even if their steps never wait for a permit", async () => {
  assertLess((await burst(0.9)).most, 400);
});

Deno.test("with enough memory, workflows whose steps never wait for a permit are not parked", async () => {
  assertEquals((await burst(0.1)).replays, 0);
});

Deno.test("workflow code does not yield to the event loop while its backlog fills the heap", () => {
  const rest = Promise.resolve();
  const spent = { eventLoop: { slices: { code: { wait: () => rest } } } };
  const plan = new HostedWorkflowKind("mail", () => Promise.resolve(), {}, spent as never);
  plan.backlog.runs = 500;
  assertEquals([0.1, 0.9].map((share) => (useHeap(share), plan.awaitTimeSlice() === rest)), [true, false]);
});
