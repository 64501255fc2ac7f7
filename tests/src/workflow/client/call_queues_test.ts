// How large calls to workflows wait for their turn.

import { assertEquals, assertLessOrEqual } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { LoadShedder } from "../../../../src/durable/actor/load_shedder.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { CallQueues } from "../../../../src/workflow/client/call_queues.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { upTo } from "../../durable/workers.ts";

const INPUT = "x".repeat(100_000);
const Imports = workflow<string, void, { type: "go"; text: string }>("import");

/** Entities on a link that carries 1,000 characters in each ms. */
async function open() {
  const [stack, clock] = [new AsyncDisposableStack(), new ManualClock()];
  const store = interceptedStore(new MemoryStore({ forgets: false }), {
    commit: (commit, { length }) =>
      new Promise<void>((resolve) => clock.schedule(length / 1_000, resolve)).then(commit),
  });
  const entities = stack.use(await Entities.open(stack.use(new ActorSystem({ clock })), { store }));
  entities.host(Imports, async (_, { receive }) => void await receive("go"), { strict: true });
  return {
    jobs: upTo(100).map((n) => entities.at(Imports, `${n}`)),
    /** Lets the calls end, and returns the messages of their errors. */
    async failures(calls: Promise<unknown>[]) {
      const [results] = await Promise.all([Promise.allSettled(calls), clock.advance(100_000)]);
      return results.flatMap((result) => result.status === "rejected" ? result.reason.message : []);
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

Deno.test("a burst of large starts or messages succeeds on a slow link", async () => {
  await using app = await open();
  assertEquals(await app.failures(app.jobs.map((job) => job.start(INPUT))), []);
  assertEquals(await app.failures(app.jobs.map((job) => job.send({ type: "go", text: INPUT }))), []);
});

for (const options of [{}, { timeout: 60_000 }]) {
  Deno.test(`no message overtakes a large start that waits (${JSON.stringify(options)})`, async () => {
    await using app = await open();
    const starts = app.jobs.map((job) => job.start(INPUT, { timeout: Infinity }));
    const sends = app.jobs.map((job) => job.send({ type: "go", text: "" }, options));
    assertEquals(await app.failures([...starts, ...sends]), []);
  });
}

/** Calls that take `ms[owner]`. The owner of an entity id is its first letter, until `moved` names another. */
function queuesWith(ms: Record<string, number>) {
  const [clock, workload, moved, sent] = [
    new ManualClock(),
    new LoadShedder(),
    new Map<string, string>(),
    [] as string[],
  ];
  const ownerOf = (entityId: string) => moved.get(entityId) ?? entityId[0]!;
  const queues = new CallQueues(clock, { workload: () => workload, pacing: () => new Set(), ownerOf });
  const call = (entityId: string, type: string, length: number) =>
    queues.run({ entityId, type, length }, () => {
      sent.push(`${type} ${entityId}`);
      return new Promise<void>((resolve) => clock.schedule(ms[ownerOf(entityId)]!, resolve));
    });
  return { clock, moved, sent, call };
}

Deno.test("large starts for a node that hangs delay only its later starts, and calls to their workflows", async () => {
  const { clock, moved, sent, call } = queuesWith({ a: 5_000, b: 10 });
  for (const n of upTo(30)) call(`a${n}`, "start", 100_000);
  sent.length = 0;
  moved.set("a29", "b");
  call("a29", "deliver", 100_000);
  call("b0", "start", 100_000);
  call("a30", "start", 100);
  call("a0", "deliver", 100_000);
  await clock.advance(100);
  assertEquals(sent, ["start b0", "deliver a0"]);
  await clock.advance(20_000);
  assertEquals(sent.slice(-3), ["start a29", "deliver a29", "start a30"]);
});

Deno.test("fast replies raise the limit on in-flight workflow calls, and it resets for the next burst", async () => {
  const { clock, sent, call } = queuesWith({ a: 100 });
  for (const burst of upTo(2)) {
    sent.length = 0;
    for (const n of upTo(500)) call(`a${burst}-${n}`, "start", 100_000);
    assertLessOrEqual(sent.length, 21);
    await clock.advance(500);
    assertEquals(sent.length, 500);
    await clock.advance(100);
  }
});

Deno.test("a new workflow call does not overtake a queued one that was just admitted", async () => {
  const { clock, sent, call } = queuesWith({ a: 100 });
  call("a0", "start", 3_000_000).then(() => call("a1", "deliver", 1));
  call("a1", "start", 100_000);
  await clock.advance(300);
  assertEquals(sent, ["start a0", "start a1", "deliver a1"]);
});

Deno.test("close() stores the large starts that are still queued", async () => {
  const [Uploads, store] = [workflow("upload", (_: string) => Promise.resolve()), new AuditedStore()];
  for (const timeout of [undefined, 30_000]) {
    await using system = new ActorSystem();
    const entities = await Entities.open(system, { store });
    entities.host(Uploads);
    const starts = Array.from(
      { length: 100 },
      (_, n) => entities.at(Uploads, `${timeout} ${n}`).start("x".repeat(1e5)),
    );
    const [isNew] = await Promise.all([Promise.all(starts), entities.close({ timeout })]);
    assertEquals(isNew, Array(100).fill(true));
  }
});

Deno.test("small starts do not overtake large ones that wait, but other calls do", async () => {
  const host = { workload: () => new LoadShedder(), pacing: () => new Set<CallQueues>(), ownerOf: () => undefined };
  const queues = new CallQueues(new ManualClock(), host);
  const sent: string[] = [];
  const call = (entityId: string, type: string, length: number) =>
    queues.run({ entityId, type, length }, () => Promise.resolve(sent.push(entityId)));
  const keys = Array.from({ length: 100 }, (_, n) => `${n}`);
  const starts = keys.map((key, n) => call(key, "start", n % 2 === 0 ? 100_000 : 100));
  await Promise.all([...starts, call("status", "status", 0)]);
  assertEquals(sent.filter((entityId) => entityId !== "status"), keys);
  assertEquals(sent.indexOf("status") < 50, true);
});
