// What is reported of a synchronous handler that may run again.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { ActorSystem, type Message, Rejection } from "../../../../mod.ts";
import { json, LocalNode, MemoryNetwork, MessageRouter, protocol } from "../../../../remote/mod.ts";
import { RemoteClient, RemoteServer } from "../../../../remote/mod.ts";
import { Collection, DurableActor, entity, workflow } from "../../../../src/durable/mod.ts";
import { TestProbe } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Boxes, doing, fill, type Inside, open, type Opened } from "./boxes.ts";

/** A box with the rows 0 to 99, none of which is in memory. */
async function coldBox(): Promise<Opened> {
  const box = await open(new AuditedStore());
  await box.run(fill(100));
  return box;
}

async function adviceOf({ clock, events }: Opened): Promise<string[]> {
  await clock.settle();
  return events.flatMap((event) => event.kind === "slow" && event.cause === "rerun" ? [event.advice] : []);
}

const WANDERING: Record<string, (inside: Inside, isFirst: boolean, key: number) => unknown> = {
  "another key": ({ rows }, isFirst, key) => rows.get(isFirst ? key : 0),
  "only some of the keys": ({ rows }, isFirst, key) => rows.getMany(isFirst ? [key, key + 1] : [key]),
  "another range": ({ rows }, isFirst, key) => rows.range({ after: isFirst ? key : -1, limit: 1 }),
  "nothing": ({ rows }, isFirst, key) => isFirst && rows.get(key),
  "nothing, and rejects": ({ rows }, isFirst, key) => {
    if (isFirst) rows.get(key);
    throw new Rejection("No winner");
  },
};

for (const [what, read] of Object.entries(WANDERING)) {
  Deno.test(`A handler that reads ${what} when rerun to load rows continues, and is reported once`, async () => {
    await using box = await coldBox();
    for (const key of [90, 10]) {
      let runs = 0;
      await box.run((inside) => read(inside, runs++ === 0, key)).catch((error) =>
        assertEquals(error.name, "Rejection")
      );
      assertEquals(runs > 1, true);
    }
    const advice = await adviceOf(box);
    assertEquals(advice.length, 1);
    assertStringIncludes(advice[0]!, 'The handler of "do" ran again to get rows of "rows"');
    assertStringIncludes(advice[0]!, "async");
  });
}

Deno.test("A rerun handler that repeats its row reads is not reported, even if it reads other rows first", async () => {
  await using box = await coldBox();
  let runs = 0;
  await box.run(({ rows }) => [runs++ > 0 && rows.get(5), rows.getMany(runs === 1 ? [1, 2] : [3, 2, 1])]);
  await box.run(({ rows }) => void [rows.set(50, 0), rows.delete(500), rows.size, rows.range({ after: 60, limit: 3 })]);
  await box.run(({ ctx, rows }) => [ctx.tell(Boxes, "b", doing(() => {})), rows.get(40)].length);
  assertEquals([runs, await adviceOf(box)], [4, []]);
});

interface Ping extends Message {
  type: "ping";
}
const ping: Ping = { type: "ping" };

for (const method of ["send", "doSend", "trySend"] as const) {
  Deno.test(`A ${method}() from a handler that may run again is reported once, whatever the address`, async () => {
    await using system = new ActorSystem();
    const probe = new TestProbe<Ping>(system, { reply: () => {} });
    const Pings = protocol<Ping>({ ping: { name: "Ping", request: json() } });
    const transport = new MemoryNetwork();
    const router = new MessageRouter().route(Pings, new LocalNode("server").handler(probe.addr, { name: "probe" }));
    await using _server = await RemoteServer.bind("pings:7000", { transport }, router);
    await using client = await RemoteClient.connect("pings:7000", { transport });
    const sends = [
      () => probe.addr[method](ping),
      () => client.remoteAddr("probe", Pings)[method](ping),
      (box: Opened) => box.entities.at(Boxes, "b")[method](doing(() => {})),
    ];
    for (const send of sends) {
      await using box = await open(new AuditedStore());
      const sent: unknown[] = [];
      for (let n = 0; n < 2; n++) await box.run(() => void sent.push(send(box)));
      await Promise.all(sent);
      const advice = await adviceOf(box);
      assertEquals(advice.length, 1);
      assertStringIncludes(advice[0]!, 'The handler of "do" sends a message');
      assertStringIncludes(advice[0]!, "async");
    }
  });
}

Deno.test("Starting a workflow in a handler that may rerun is reported, but not in hooks, async handlers or kinds without rows", async () => {
  await using box = await open(new AuditedStore());
  const sent: unknown[] = [];
  const Jobs = workflow<void>("job");
  const start = () => void sent.push(box.entities.at(Jobs, "1").start());
  class Plain extends DurableActor<Ping, object> {
    ping = start;
  }
  class Hooked extends DurableActor<Ping, object> {
    readonly rows: Collection<number, number> = new Collection(this, "rows");
    started = start;
    ping(): void {}
  }
  class Awaiting extends DurableActor<Ping, object> {
    readonly rows: Collection<number, number> = new Collection(this, "rows");
    async ping(): Promise<void> {
      start();
      await this.rows.read(1);
    }
  }
  box.entities.host(Jobs, () => Promise.resolve(), { strict: true });
  for (const type of [Plain, Hooked, Awaiting]) {
    box.entities.host(entity<Ping>(type.name), () => new type({}));
    await box.entities.at(entity<Ping>(type.name), "a").send(ping);
  }
  assertEquals([sent.length, await adviceOf(box)], [3, []]);
  await box.run(start);
  await Promise.all(sent);
  assertEquals((await adviceOf(box)).length, 1);
});
