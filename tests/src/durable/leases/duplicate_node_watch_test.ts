// Two processes with one node id, and a node that lacks a projection. In virtual time.

import { assertEquals, assertStringIncludes } from "@std/assert";
import type { Message } from "../../../../mod.ts";
import { DurableActor, type DurableContext, type Entities, entity, workflow } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "../../sharding/nodes.ts";

const Exports = workflow<void, string>("export");

type AlarmMessage =
  | (Message & { type: "set"; ms: number })
  | (Message & { type: "ring" })
  | (Message & { type: "look" });
const Alarms = entity<AlarmMessage>("alarm");

const reportsOf = (nodes: Nodes) => nodes.events.get("web")!.filter(({ kind }) => kind === "strangers");
const REPORT = { kind: "strangers", nodes: ["web"], hasSameId: true } as const;

for (const pauseMs of [1_000, 10]) {
  Deno.test(`two processes with one id are reported, and no workflow is blamed (a request every ${pauseMs} ms)`, async () => {
    await using first = new Nodes(new AuditedStore({ shards: 2 }));
    await using second = new Nodes(first.store, first.clock);
    let attempts = 0;
    const host = (entities: Entities) =>
      entities.host(Exports, (_, { step }) =>
        step("copy", () => {
          attempts++;
          return new Promise<string>((resolve) => first.clock.schedule(4_000, () => resolve("copied")));
        }));
    const both = [await first.start("web", host), await second.start("web", host)];
    await first.run(both[0]!.at(Exports, "a").start());
    for (let n = 0; n < 30; n++) {
      await first.clock.advance(pauseMs);
      assertEquals((await first.run(both[n % 2]!.at(Exports, "a").status())).kind, "running");
    }
    await first.clock.advance(5_000);
    assertEquals([reportsOf(first), reportsOf(second)], [[REPORT], [REPORT]]);
    assertEquals(attempts <= 4, true, `${attempts} attempts`);

    second.stop("web");
    await first.clock.advance(25_000);
    assertEquals((await first.run(both[0]!.at(Exports, "a").status())).kind, "done");
  });
}

Deno.test("a timer that a process with the same id has set fires after that process has died", async () => {
  await using first = new Nodes(new AuditedStore({ shards: 1 }));
  await using second = new Nodes(first.store, first.clock);
  const ringing: string[] = [];
  class Alarm extends DurableActor<AlarmMessage, object> {
    process = "";
    set({ ms }: { ms: number }, ctx: DurableContext<AlarmMessage>): void {
      ctx.runLater(ms, { type: "ring" });
    }
    ring(): void {
      ringing.push(this.process);
    }
    look(): void {}
  }
  const start = (nodes: Nodes, process: string) =>
    nodes.start("web", (entities) => entities.host(Alarms, () => Object.assign(new Alarm({}), { process })));
  await first.run((await start(first, "first")).at(Alarms, "a").send({ type: "look" }));
  await first.clock.advance(2_000);
  await first.run((await start(second, "second")).at(Alarms, "a").send({ type: "set", ms: 20_000 }));
  await first.clock.advance(2_000);
  second.stop("web");
  await first.clock.advance(20_000);
  assertEquals(ringing.includes("first"), true);
});

Deno.test("a node restarted with the same id is not reported as a duplicate, and replies immediately", async () => {
  await using before = new Nodes();
  await using after = new Nodes(before.store, before.clock);
  const host = (entities: Entities) => entities.host(Exports, (_, { step }) => step("copy", () => "copied"));
  await before.run((await before.start("web", host)).at(Exports, "a").start());
  before.stop("web");
  const restarted = await after.start("web", host);
  assertEquals(await after.run(restarted.at(Exports, "a").result(), 100), "copied");
  await after.clock.advance(15_000);
  assertEquals(reportsOf(after), []);
});

type Open = Message & { type: "open" };
const Accounts = entity<Open>("account");
class Opened {
  opened(_: object): void {}
}
class Account extends DurableActor<Open, Opened> {
  open(): void {
    this.persist({ type: "opened" });
  }
}

const OTHER_NODES = {
  "has not started": 'the node "two", which has not started the projection "search"',
  "is only slow": undefined,
};

for (const [how, report] of Object.entries(OTHER_NODES)) {
  Deno.test(`caughtUp() names a node that may lack the projection, and keeps waiting (it ${how})`, async () => {
    await using nodes = new Nodes(new AuditedStore({ shards: 8 }));
    const host = (entities: Entities) => entities.host(Accounts, () => new Account(new Opened()));
    const [one, two] = [await nodes.start("one", host), await nodes.start("two", host)];
    await nodes.clock.advance(2_000);
    await nodes.run(Promise.all(Array.from({ length: 20 }, (_, n) => one.at(Accounts, `${n}`).send({ type: "open" }))));
    const slow = Promise.withResolvers<void>();
    const startOnTwo = () => two.project("search", Accounts, Opened, () => slow.promise);
    if (report === undefined) startOnTwo();

    let isCaughtUp = false;
    const caughtUp = one.project("search", Accounts, Opened, () => {}).caughtUp().then(() => isCaughtUp = true);
    await nodes.clock.advance(20_000);
    const errors = nodes.events.get("one")!.flatMap((event) => event.kind === "projection-failed" ? event.error : []);
    assertEquals([isCaughtUp, errors.length], [false, report === undefined ? 0 : 1]);
    if (report !== undefined) {
      assertStringIncludes(`${errors[0]}`, report);
      startOnTwo();
    }
    slow.resolve();
    await nodes.run(caughtUp);
  });
}
