// Schedules through an observer, and kinds that no node hosts any more.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { observer } from "../../../../src/observer/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import { PAGE_ROWS } from "../../../../src/keyed/limits.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { get } from "../../../support/observer.ts";
import { needs } from "../../../support/permissions.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { assertRetires } from "../retired_kind.ts";
import { fails, json, openShop, tempFolder, TOKEN } from "../support.ts";

needs("net", "read", "write");

Deno.test("the manual's steps for retiring a workflow kind work on SQLite", async () => {
  await using folder = await tempFolder();
  await assertRetires(`${folder.path}/shop.db`);
});

Deno.test("`cinema schedules` lists every page of every kind, and delete-schedule needs admin", async () => {
  await using shop = await openShop(undefined, { control: true });
  const entities = shop.entities as Entities;
  const counts = { "a": PAGE_ROWS + 1, "a-b": 1, "a0": 2 };
  for (const [name, count] of Object.entries(counts)) {
    const kind = workflow(name, (_: void) => Promise.resolve());
    entities.host(kind);
    await Promise.all(
      Array.from({ length: count }, (_, n) => entities.schedule(kind, `${n}`).set({ cron: "@yearly" })),
    );
  }
  const listed = Map.groupBy(await json(shop.cinema("schedules --json")), ({ kind }) => kind);
  assertEquals(Object.fromEntries(listed.entries().map(([kind, { length }]) => [kind, length])), counts);
  await fails(shop.cinema("delete-schedule a 0"), /admin: true/);
});

Deno.test("with no node hosting a kind, observer requests return immediately while start() waits for a host", async () => {
  using _log = recordLog();
  // The real digest of the token comes from another thread, and virtual time would run ahead meanwhile.
  using stack = new DisposableStack();
  crypto.subtle.digest = (_, bytes) => Promise.resolve(new Uint8Array(bytes as ArrayBuffer).buffer);
  stack.defer(() => Reflect.deleteProperty(crypto.subtle, "digest"));
  const [sim, store] = [new Simulation({ seed: 1 }), new MemoryStore({ shards: 2 })];
  const Reports = workflow("report", (_: void) => Promise.resolve());
  let seed: ClusterNode | undefined;
  const start = (id: string) =>
    sim.start(id, async (process) => {
      const node = new ClusterNode(id, process.addr, process);
      await node.join([(seed ??= node).addr]);
      const entities = await Entities.open(new ActorSystem(process), { store: process.reach(store), node });
      if (id !== "web") entities.host(Reports, { keep: 60_000, queue: {} });
      const page = observer(entities.system, { cluster: node, history: false, admin: true, token: TOKEN });
      return { node, entities, page };
    });
  const [web, worker] = [await start("web"), await start("worker")];
  const ask = async (path: string, body?: object) => {
    const headers = { "authorization": `Bearer ${TOKEN}`, "content-type": "application/json" };
    const init = { headers, ...body && { method: "POST", body: JSON.stringify(body) } };
    return await sim.run(get(web.page, path, init).then(async (it) => `${it.status} ${await it.text()}`));
  };
  const gauges = async () => (await ask("/metrics")).match(/^cinema_\w+_kinds\{.*/gm) ?? [];
  await sim.advance(5_000);
  await sim.run(worker.entities.at(Reports, "1").start());
  await sim.run(worker.entities.schedule(Reports, "yearly").set({ cron: "@yearly" }));
  assertStringIncludes(await ask("/workflow.json?kind=report&key=1"), "200 ");
  worker.page[Symbol.dispose]();
  await sim.run(worker.entities.close().then(() => worker.node.leave()));
  await sim.advance(5_000);
  assertEquals(await gauges(), []);

  const refused = '503 {"error":"No node hosts the kind \\"report\\" now';
  assertStringIncludes(await ask("/workflow.json?kind=report&key=1"), refused);
  for (const fields of [{ action: "cancel", key: "1" }, { action: "start", key: "2" }, { action: "pause-queue" }]) {
    assertStringIncludes(await ask("/repair.json", { kind: "report", ...fields }), refused);
  }
  assertStringIncludes(await ask("/count.json?kind=report"), '200 {"count":1');
  assertStringIncludes(await ask("/queues.json"), '200 {"queues":[]}');
  assertStringIncludes(await ask("/schedules.json"), '"isUnhosted":true');
  await sim.advance(60_000);
  assertEquals(await gauges(), ['cinema_overdue_kinds{kind="report"} 1']);

  const started = web.entities.at(Reports, "3").start(undefined, { timeout: 60_000 });
  await sim.advance(10_000);
  await start("next");
  assertEquals([await sim.run(started), await gauges()], [true, []]);
});
