// What the observer says of jobs that wait for their queue, and of those that have failed for good.

import { assertEquals } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { observer } from "../../../src/observer/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, Rejection } from "../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../src/durable/mod.ts";
import { client, TOKEN } from "./client.ts";

type Way = "bad" | "flaky" | "late" | "slow";
const Mails = workflow<Way, unknown>("mail");

function setUp() {
  const [sim, database] = [new Simulation({ seed: 3 }), new MemoryStore()];
  const start = (host: string) =>
    sim.start(host, async (process) => {
      const system = new ActorSystem({ ...process, onUnobservedFailure: () => {} });
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["a:7000"]);
      const entities = await Entities.open(system, { store: process.reach(database), node });
      entities.host(Mails, async (way, { step, sleep }) => {
        if (way === "late") await sleep(1e9);
        await step("send", () => {
          if (way === "slow") return new Promise(() => {});
          throw way === "bad" ? new Rejection("550") : new Error("503");
        }, { timeout: Infinity, backoff: () => 2_000 });
      }, { strict: true, timeout: 60_000, queue: { concurrency: 1 } });
      const page = observer(system, { cluster: node, clock: process.clock, token: TOKEN, control: true });
      const at = (key: string) => entities.at(Mails, key);
      const run = async (key: string, way: Way) => {
        await sim.run(at(key).start(way));
        await sim.advance(500);
      };
      return { at, run, ...client(page, (promise) => sim.run(promise)) };
    });
  return { sim, start };
}

Deno.test("the observer lists jobs that wait for a queue slot as waiting, and keeps their status", async () => {
  const { sim, start } = setUp();
  const { run, read } = await start("a");
  for (const [key, way] of [["retry", "flaky"], ["works", "slow"], ["new", "slow"]] as const) await run(key, way);
  await sim.advance(5_000);
  const listed = async (query: string) =>
    (await read(`workflows.json?kind=mail${query}`)).workflows.map((
      { key, status, waits }: never,
    ) => [key, status, waits]);
  assertEquals(await listed("&waits=true"), [
    ["new", "running", "queue"],
    ["works", "running", undefined],
    ["retry", "running", "queue"],
  ]);
  assertEquals((await listed("")).flat().includes("queue"), false, "no workflow is loaded unasked");
  const { workflows } = (await read("state")).durable;
  assertEquals(workflows.slice(0, 2).map(({ id, status, step }: never) => [id, status, step]), [
    ["/mail/works", "running", "send"],
    ["/mail/retry", "waiting", "queue"],
  ]);
});

Deno.test("the jobs of all nodes that have failed or timed out are counted, and cancelled ones are not", async () => {
  const { sim, start } = setUp();
  const [{ at, run, read }] = [await start("a"), await start("b")];
  await sim.advance(5_000);
  assertEquals((await read("troubles.json")).failed, undefined);
  for (let n = 0; n < 10; n++) await run(`bad ${n}`, "bad");
  for (const key of ["late", "cancelled"]) await run(key, "late");
  await sim.run(at("cancelled").cancel());
  await sim.advance(61_000);
  const { failed, total } = await read("troubles.json");
  assertEquals([failed, total], [[{ kind: "mail", count: 11 }], 0]);
  assertEquals((await read("workflow.json?kind=mail&key=bad 0")).failedStep, "send");
});

Deno.test("listing workflows with waits=true returns all of them while a node is down", async () => {
  const { sim, start } = setUp();
  const [{ run, read }] = [await start("a"), await start("b")];
  await sim.advance(5_000);
  for (let n = 0; n < 10; n++) await run(`${n}`, "slow");
  sim.crash("b", { isFast: false });
  assertEquals((await read("workflows.json?kind=mail&waits=true")).workflows.length, 10);
});
