// A key moves while its mailbox has released tells among its waiting senders. In virtual time.

import { assertEquals } from "@std/assert";
import { ask, type ContextOf, MethodActor, tell } from "../../../../mod.ts";
import { entity } from "../../../../src/durable/mod.ts";
import { HANDOVER, Lists, type Member, testBoth, testWithoutStore } from "../../sharding/exclusive/fleet.ts";

const PATIENT = { timeout: 20_000 };

for (const from of ["its node", "another node"]) {
  testBoth(`a tell above the bound does not overtake the waiting asks from ${from}`, async (fleet) => {
    const options = { ...HANDOVER, capacity: 2, stopMs: 2_000 };
    const old = await fleet.start("old", options);
    const list = (from === "its node" ? old : await fleet.start("web")).entities.at(Lists, "a");
    await fleet.sim.run(ask(list).quit());
    const asked = [..."12345"].map((item) => ask(list).add({ item }, PATIENT));
    assertEquals(await fleet.sim.run(tell(list).add({ item: "6" })), "sent");
    asked.push(ask(list).add({ item: "7" }, PATIENT));
    const next = await fleet.start("new", options);
    await fleet.sim.run(Promise.all([old.entities.close(PATIENT), ...asked]));
    assertEquals(await fleet.read(next, ["a"]), ["1,2,3,4,5,6,7"]);
  });
}

testWithoutStore("a released tell does not keep the messages of other senders from moving", async (fleet) => {
  const handledOn = new Map<string, string>();
  class Desk extends MethodActor {
    readonly #node: string;
    constructor(node: string) {
      super();
      this.#node = node;
    }
    async open(_: object, ctx: ContextOf<Desk>): Promise<void> {
      await ctx.sleep(100);
      await tell(ctx.address).note({ item: "own" });
      await new Promise<void>((resolve) => ctx.system.clock.schedule(3_000, resolve));
    }
    note({ item }: { item: string }): void {
      handledOn.set(item, this.#node);
    }
  }
  const Desks = entity<Desk>("desk");
  const host = ({ entities, node }: Member) => entities.hostInMemory(Desks, () => new Desk(node.id), { capacity: 1 });
  const old = await fleet.start("old");
  host(old);
  const desk = old.entities.at(Desks, "a");
  const told = [tell(desk).open(), ...[..."123"].map((item) => tell(desk).note({ item }))];
  await fleet.sim.advance(1_000);
  host(await fleet.start("new"));
  await fleet.sim.advance(500);
  await fleet.sim.run(Promise.all([old.entities.close(PATIENT), ...told]));
  await fleet.sim.advance(5_000);
  assertEquals(Object.fromEntries(handledOn), { 1: "old", own: "old", 2: "new", 3: "new" });
});
