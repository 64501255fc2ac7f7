import { assertEquals, assertRejects } from "@std/assert";
import { Entities, entity, SqliteStore } from "../../../src/durable/mod.ts";
import { inFolder } from "../../support/folder.ts";
import { VirtualSystem } from "../../support/virtual.ts";
import { needs } from "../../support/permissions.ts";
import { Nodes } from "./nodes.ts";
import { type Add, add, host, Sum, Sums, Total } from "./sums.ts";

needs("read", "write");

Deno.test("the shards of a kind are placed only on the nodes that host it", async () => {
  await using nodes = new Nodes();
  const Jobs = entity<Add>("job");
  const web = await nodes.start("web", host);
  const worker = await nodes.start("worker", (entities) => entities.host(Jobs, () => new Sum(new Total())));
  for (const key of ["a", "b", "c", "d", "e", "f"]) {
    assertEquals(await nodes.run(Promise.all([web.at(Jobs, key).send(add(1)), worker.at(Sums, key).send(add(1))])), [
      ...[1, 1],
    ]);
  }
  const taken = (id: string) =>
    new Set(nodes.events.get(id)!.flatMap((event) => event.kind === "shard-taken" ? [event.entity] : []));
  assertEquals([taken("web"), taken("worker")], [new Set(["sum"]), new Set(["job"])]);
});

Deno.test("Entities.open() rejects a single-process store with a cluster node, and names the alternative", () =>
  inFolder(async (folder) => {
    await using system = new VirtualSystem();
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    const node = new Nodes().network.node("a");
    await assertRejects(() => Entities.open(system, { store, node }), TypeError, "use a PostgresStore");
  }));
