// Only `data` or `control` shows the keys and errors of what is in trouble, whichever node has it.

import { assertEquals, assertRejects } from "@std/assert";
import { MethodActor } from "@cinema/cinema";
import { Simulation } from "@cinema/cinema/testing";
import { observer } from "../../../../src/observer/mod.ts";
import { workflow } from "../../../../src/durable/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { replicaStarter } from "../../../support/simulated_replicas.ts";
import { hostAlarms } from "../alarms.ts";
import { client, TOKEN } from "../client.ts";

const Orders = workflow("order", (_: void) => Promise.reject(new Error("A secret bug")));

class Lamp extends MethodActor {
  light(): void {
    throw new Error("The lamp is broken");
  }
}

Deno.test("the observer that serves a request decides whether it shows keys and errors", async () => {
  using _log = recordLog();
  const sim = new Simulation({ seed: 1 });
  const start = replicaStarter(sim);
  const [a, b] = [await start("a"), await start("b")];
  using plain = observer(a.system, { token: TOKEN, cluster: a.node, clock: a.system.clock });
  using full = observer(b.system, { token: TOKEN, cluster: b.node, clock: b.system.clock, control: true });
  for (const entities of [a, b]) entities.host(Orders, { queue: { limit: 100 } });
  const { ring } = hostAlarms(a);
  await sim.run(ring("secret-room"));
  for (let n = 0; n < 20; n++) await sim.run(a.at(Orders, `secret-${n}`).start());
  await sim.advance(5_000);

  const routes = ["troubles.json", "queues.json", "state?node=a", "state?node=b"];
  const telling = async (page: typeof plain) => {
    const { read } = client(page, (promise) => sim.run(promise));
    const shown = await Array.fromAsync(routes, async (route) => {
      const body = await read(route);
      return JSON.stringify(body.durable ?? body).includes("secret") ? [route] : [];
    });
    return { routes: shown.flat(), total: (await read("troubles.json")).total };
  };
  assertEquals(await telling(plain), { routes: [], total: 21 });
  assertEquals(await telling(full), { routes, total: 21 });
});

Deno.test("the failures of durable actors have their errors only with a right, also after the store has closed", async () => {
  using _log = recordLog();
  const sim = new Simulation({ seed: 1 });
  const entities = await replicaStarter(sim)("a");
  const { system } = entities;
  using plain = observer(system, { token: TOKEN, clock: system.clock });
  using full = observer(system, { token: TOKEN, clock: system.clock, data: true });
  await sim.run(hostAlarms(entities).ring("hall"));
  await assertRejects(() => sim.run(system.spawn(() => new Lamp()).send({ type: "light" })));
  await sim.advance(5_000);

  const errorsOf = async (page: typeof plain) => {
    const state = await client(page, (promise) => sim.run(promise)).read("state");
    return [...new Set(JSON.stringify(state).match(/The \w+ is broken/g))].sort();
  };
  assertEquals(await errorsOf(plain), ["The lamp is broken"]);
  assertEquals(await errorsOf(full), ["The bell is broken", "The lamp is broken"]);
  await sim.run(entities.close());
  await sim.advance(1_000);
  assertEquals(await errorsOf(plain), ["The lamp is broken"]);
});
