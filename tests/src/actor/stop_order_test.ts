import { assertEquals } from "@std/assert";
import type { Addr, StopOrder } from "../../../mod.ts";
import { act, type Do, parentOf, type Script, Stage } from "../../support/scripted.ts";

/** Takes 100 ms to close. */
const slow = (stage: Stage): Script => ({
  stopped: () => new Promise((resolve) => void stage.clock.schedule(100, () => resolve(undefined))),
});

/** Three children that take 100 ms each; how long their parent takes to end, and in which order they did. */
async function endOf(stopOrder: StopOrder | undefined): Promise<[ms: number, log: string[]]> {
  await using stage = new Stage();
  const { clock, system, log } = stage;
  const script = slow(stage);
  const addrs = new Map<string, Addr<Do>>();
  const children = { a: { script }, b: { script }, c: { script } };
  const parent = await stage.spawn("p", parentOf(log, addrs, children), stopOrder && { stopOrder });
  await clock.settle();
  stage.take();
  const start = clock.now();
  const ended = system.stop(parent).then(() => clock.now() - start);
  await clock.advance(1_000);
  return [await ended, log];
}

Deno.test("children stop before their parent, in reverse order unless stopOrder is `together`", async () => {
  assertEquals(await endOf(undefined), [300, ["-c", "-b", "-a", "-p"]]);
  assertEquals(await endOf("last-first"), [300, ["-c", "-b", "-a", "-p"]]);
  assertEquals(await endOf("together"), [100, ["-c", "-b", "-a", "-p"]]);
});

Deno.test("a system ends its top-level actors in its stopOrder", async () => {
  for (const [stopOrder, ms] of [["last-first", 300], ["together", 100]] as const) {
    const stage = new Stage({ stopOrder });
    for (const name of ["a", "b", "c"]) await stage.spawn(name, slow(stage));
    const ended = stage.system.shutdown().then(() => stage.clock.now());
    await stage.clock.advance(1_000);
    assertEquals(await ended, ms);
  }
});

Deno.test("with stopOrder `together`, children drain concurrently and a plain stop cancels all drains", async () => {
  await using stage = new Stage();
  const { clock, system } = stage;
  const addrs = new Map<string, Addr<Do>>();
  const children = { a: { stopTimeout: Infinity }, b: { stopTimeout: Infinity } };
  const parent = await stage.spawn("p", parentOf([], addrs, children), { stopOrder: "together" });
  let handled = 0;
  for (const addr of addrs.values()) {
    for (let i = 0; i < 10; i++) addr.doSend(act((ctx) => ctx.sleep(100).then(() => handled++)));
  }
  const ended = system.stop(parent, { drain: true });
  await clock.advance(350);
  assertEquals(handled, 6);
  system.stop(parent);
  await clock.settle();
  await ended;
  assertEquals([handled, clock.now()], [6, 350]);
});
