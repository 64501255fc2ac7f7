// Real time changes no result of a simulation.

import { assertEquals } from "@std/assert";
import { tell } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { Hosts } from "../../../support/stopping_hosts.ts";

test("a simulated shutdown finishes its work while another host keeps the machine busy", async () => {
  using hosts = new Hosts();
  const host = await hosts.start("worker", { hasStore: false });
  await hosts.sim.start("other", ({ clock }) => {
    const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 15);
    for (let n = 0; n < 12; n++) clock.schedule(100, block);
  });
  let done = 0;
  const job = hosts.job((_, ctx) => ctx.sleep(500).then(() => done++));
  const worker = host.spawn();
  for (let n = 0; n < 3; n++) await tell(worker).run(job);
  await hosts.durationOf(host.system.shutdown());
  assertEquals(done, 3);
});

test("a simulated shutdown ends although its test no longer advances the time", async () => {
  using hosts = new Hosts();
  const [, host] = await hosts.startNodes(["a", "b"], { hasStore: false });
  await tell(host!.spawn()).run(hosts.job((_, ctx) => ctx.sleep(500)));
  await hosts.sim.advance(10);
  const beganAt = hosts.sim.now;
  await host!.system.shutdown();
  assertEquals(hosts.sim.now, beganAt);
});
