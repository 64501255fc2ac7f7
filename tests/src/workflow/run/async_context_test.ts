import { AsyncLocalStorage } from "node:async_hooks";
import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, type Workflow, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";

const Jobs: Workflow<number, unknown> = workflow<number, unknown>("job");

Deno.test("a workflow and its steps do not inherit the async context of the caller that woke them", async () => {
  const user = new AsyncLocalStorage<string>();
  const seen: (string | undefined)[] = [];
  const see = () => void seen.push(user.getStore());
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  let isBroken = true;
  entities.host(Jobs, async (n, { key, step, sleep }) => {
    see();
    if (key === "held" && isBroken) throw new Error("A bug");
    await step("one", see);
    await sleep(n);
    await step("two", see);
  });
  const names = ["ann", "bob"];
  await Promise.all(names.map((name) => user.run(name, () => entities.at(Jobs, name).start(1_000))));
  await user.run("eve", () => clock.advance(2_000));
  await Promise.all(names.map((name) => entities.at(Jobs, name).result()));
  await entities.at(Jobs, "held").start(1_000);
  await clock.advance(1);
  isBroken = false;
  await user.run("kim", () => entities.at(Jobs, "held").retry());
  await clock.advance(2_000);
  await entities.at(Jobs, "held").result();
  assertEquals(new Set(seen), new Set([undefined]));
});
