import { assertEquals, unreachable } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { DialBack } from "../../../cluster/node/dial_back.ts";
import { ASK_OTHERS_MS } from "../../../cluster/node/limits.ts";
import type { Dialled } from "../../../remote/spi.ts";
import { Simulation } from "../../../src/testing/cluster/simulation.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { memberOf } from "../../support/members.ts";

Deno.test({
  name: "the dial-back check of a joining node is skipped without network permission",
  permissions: "none",
  async fn() {
    let asked = 0;
    const dialBack = new DialBack({
      clock: new ManualClock(),
      dial: () => {
        const cause = Object.assign(new Error("Requires net access"), { name: "NotCapable" });
        return Promise.reject(new Error("Cannot connect", { cause }));
      },
      askOthers: () => ++asked,
      reuse: () => unreachable(),
    });
    const problem = await new Promise((resolve) => dialBack.check(memberOf("b"), resolve));
    assertEquals([problem, asked], [undefined, 0]);
    await dialBack.close();
  },
});

Deno.test("a late dial-back connection is closed once other members have confirmed reachability", async () => {
  const clock = new ManualClock();
  const slow = Promise.withResolvers<Dialled>();
  let [sequence, closed] = [0, 0];
  const dialBack = new DialBack({
    clock,
    dial: () => slow.promise,
    askOthers: (_, asked) => (sequence = asked, 1),
    reuse: () => unreachable(),
  });
  const problem = new Promise((resolve) => dialBack.check(memberOf("b"), resolve));
  await clock.advance(ASK_OTHERS_MS);
  slow.resolve({ peer: { node: "b" }, connection: { close: () => void closed++ } } as unknown as Dialled);
  dialBack.answered(sequence, true);
  assertEquals(await problem, undefined);
  await dialBack.close();
  assertEquals(closed, 1);
});

Deno.test("a seed reports no fault for a node that leaves at any moment of its join", async () => {
  const sim = new Simulation({ seed: 1, delayMs: [1, 5] });
  const start = (id: string) => sim.start(id, (process) => Promise.resolve(new ClusterNode(id, process.addr, process)));
  const seed = await start("seed");
  await sim.run(seed.join([]));
  const events = Array.fromAsync(seed.events);
  for (let ms = 1; ms <= 30; ms++) {
    const node = await start(`new${ms}`);
    const joined = node.join([seed.addr]).catch(String);
    await sim.advance(ms);
    await sim.run(Promise.all([node.leave(), joined]));
    await sim.advance(1_500);
  }
  await sim.run(seed.leave());
  assertEquals((await events).filter(({ kind }) => kind === "rejected"), []);
});
