// The observer shows the meta of a workflow as it does other stored data.

import { assertEquals } from "@std/assert";
import { ActorSystem, withMeta } from "../../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { observer, type ObserverOptions } from "../../../../src/observer/mod.ts";
import { client, TOKEN } from "../client.ts";

Deno.test("workflow.json has the meta only with data, and without what hide names", async () => {
  const Orders = workflow("order", (_: void) => Promise.resolve());
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  entities.host(Orders);
  const meta = { requestId: "r-17", session: "secret" };
  await withMeta(meta, () => entities.at(Orders, "with").start());
  await entities.at(Orders, "without").start();
  const metaOf = async (key: string, options: ObserverOptions) => {
    using page = observer(system, { token: TOKEN, ...options });
    return (await client(page, (promise) => promise).read(`workflow.json?kind=order&key=${key}`)).meta;
  };
  assertEquals(await metaOf("with", { data: true }), meta);
  assertEquals(await metaOf("with", { data: true, hide: [/session/] }), { ...meta, session: "[hidden]" });
  assertEquals(await metaOf("with", { data: true, hide: ["meta"] }), { requestId: "[hidden]", session: "[hidden]" });
  assertEquals(await metaOf("with", { control: true }), undefined);
  assertEquals(await metaOf("without", { data: true }), undefined);
});
