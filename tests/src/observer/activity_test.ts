// What the overview shows of a large system: its active actors, and the sockets of its gateway.

import { assert, assertEquals, assertFalse, assertStringIncludes } from "@std/assert";
import { CHILDREN_MAX } from "../../../src/observer/limits.ts";
import type { Observer, ObserverState } from "../../../src/observer/mod.ts";
import { Actor, ActorSystem, type Message, SupervisorStrategy } from "../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { SUBPROTOCOL } from "../../../src/web/browser/wire.ts";
import { gateway } from "../../../src/web/mod.ts";
import { get, observe } from "../../support/observer.ts";

class Worker extends Actor<Message & { type: "work" | "fail" }> {
  work() {}
  fail() {
    throw new Error("boom");
  }
}

const read = (page: Observer, route: string) => get(page, `/${route}`);
const stateOf = async (page: Observer): Promise<ObserverState> => await (await read(page, "state")).json();

Deno.test("the observer shows busy and failing actors among thousands of siblings until they are idle", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  using page = observe(system, { clock });
  const strategy = SupervisorStrategy.resume;
  const all = Array.from({ length: 12_000 }, (_, i) => system.spawn(() => new Worker(), { name: `${i}`, strategy }));
  all[7_000]!.doSend({ type: "fail" });
  const shownAfter = async (seconds: number, busy: number[]) => {
    let ids: string[] = [];
    for (let i = 0; i < seconds; i++) {
      for (const n of busy) await all[n]!.send({ type: "work" });
      await clock.advance(1_000);
      const { actors, actorsOmitted, system: { actors: living } } = await stateOf(page);
      assertEquals([actors.length, actorsOmitted], [CHILDREN_MAX, living - CHILDREN_MAX]);
      ids = actors.map(({ id }) => id);
    }
    return ids;
  };
  const ids = await shownAfter(6, [199, 4_999, 11_999]);
  assertEquals([ids[0], ids.slice(-4).sort()], ["/0", ["/11999", "/199", "/4999", "/7000"]]);
  await system.stop(all[7_000]!);
  assertFalse((await shownAfter(1, [])).includes("/7000"));
  const later = await shownAfter(11, [4_999]);
  assert(later.includes("/4999") && !later.includes("/11999"));
});

Deno.test("the observer shows a failing workflow whose actor is idle, despite many older actors", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
  using page = observe(system, { clock });
  for (let i = 0; i < CHILDREN_MAX; i++) system.spawn(() => new Worker());
  const Jobs = workflow<void, void>("job");
  const fail = () => Promise.reject(new Error("503"));
  entities.host(Jobs, (_, { step }) => step("pay", fail, { backoff: () => 50_000 }), { strict: true });
  await entities.at(Jobs, "1").start();
  await clock.advance(1_000);
  assertEquals((await stateOf(page)).actors.at(-1)!.id, "/job/1");
});

Deno.test("the observer's state and metrics count the sockets of a gateway until it closes", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
  using page = observe(system, { clock });
  const api = gateway(entities, { origins: [], authenticate: () => null, kinds: () => ({}), limits: { sockets: 5 } });
  const sockets: { closed(): void }[] = [];
  const headers = { "upgrade": "websocket", "sec-websocket-protocol": SUBPROTOCOL };
  for (let i = 0; i < 3; i++) {
    await api.fetch(new Request("http://localhost/", { headers }), (_, socket) => {
      sockets.push(socket);
      return new Response();
    });
  }
  sockets.pop()!.closed();
  assertEquals((await stateOf(page)).gateway, { sockets: 2, requests: 0, subscriptions: 0, limit: 5 });
  assertStringIncludes(await (await read(page, "metrics")).text(), 'cinema_gateway_connections{type="socket"} 2');
  for (const socket of sockets) socket.closed();
  await api.close();
  await clock.advance(1_000);
  assertEquals((await stateOf(page)).gateway, undefined);
});
