// A closing host releases its claims early only if every node with a lease is a member.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, type ContextOf, MethodActor, tell } from "../../../../mod.ts";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";

test("a host that stops just after another does not block its idle keys behind a backlog", async () => {
  using _log = recordLog();
  const counts = { handled: 0, failed: 0 };
  class Account extends MethodActor {
    async book(_: object, ctx: ContextOf<Account>): Promise<void> {
      await ctx.sleep(1_000);
      counts.handled++;
    }
    balance(): void {}
  }
  const Accounts = entity<Account>("account");
  const sim = new Simulation({ seed: 1 });
  const store = new MemoryStore({ shards: 1 });
  const start = (name: string) =>
    sim.start(name, async (process) => {
      const node = new ClusterNode(name, process.addr, process);
      await node.join(["web:7000"]);
      const entities = await Entities.open(new ActorSystem(process), { node, store: process.reach(store) });
      if (name !== "web") entities.hostInMemory(Accounts, () => new Account());
      return { name, entities, stop: () => entities.system.shutdown().then(() => node.leave()) };
    });
  const { entities: web } = await start("web");
  const hosts = [await start("one"), await start("two"), await start("three")];
  await sim.advance(12_000);
  for (let n = 0; n < 13; n++) await sim.run(tell(web.at(Accounts, "busy")).book());
  const { node: owner } = (await sim.run(web.locate(Accounts, "busy")))!;

  await sim.run(hosts.find(({ name }) => name !== owner)!.stop());
  await sim.advance(100);
  const stopped = hosts.find(({ name }) => name === owner)!.stop();
  for (let n = 0; n < 100; n++) {
    ask(web.at(Accounts, `idle ${n}`)).balance().catch(() => counts.failed++);
    await sim.advance(100);
  }
  await sim.run(stopped);
  await sim.advance(20_000);
  assertEquals(counts, { handled: 13, failed: 0 });
});
