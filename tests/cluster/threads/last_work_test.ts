// The rounds of one thread's shutdown, with the other threads scripted. In virtual time.

import "../../support/dirty_buffers.ts";
import { assertEquals, assertGreater } from "@std/assert";
import { ActorSystem, ask, type ContextOf, MethodActor } from "../../../mod.ts";
import type { ClusterNode } from "../../../cluster/mod.ts";
import { finishWork, leaveQuietly } from "../../../cluster/threads/last_work.ts";
import type { ThreadNode } from "../../../cluster/threads/thread_node.ts";
import { Delay, StopDeadline } from "../../../src/actor/spi.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { test } from "../../support/pure.ts";

const TIMEOUT_MS = 10_000;

class Server extends MethodActor {
  ticks = 0;
  override started(ctx: ContextOf<Server>): void {
    ctx.runInterval(50, { type: "tick" });
  }
  tick(): void {
    this.ticks++;
  }
  request(): void {}
}

/** What happens while the thread waits for the end of each round. */
interface Script {
  readonly roundMs?: number;
  readonly getsRequest?: boolean;
  readonly writesToWorker?: boolean;
}

async function shutDown({ roundMs = 100, ...script }: Script): Promise<{ rounds: number; ticks: number }> {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const server = new Server();
  const addr = system.spawn(() => server);
  await ask(addr).request();
  const node = { writesToWorkers: 0, flush: () => Promise.resolve() };
  let rounds = 0;
  const end = async (isQuiet: boolean): Promise<boolean> => {
    rounds++;
    if (script.getsRequest) await ask(addr).request();
    if (script.writesToWorker) node.writesToWorkers++;
    await new Delay(clock, roundMs).over;
    return isQuiet;
  };
  const finished = finishWork(system, new StopDeadline(clock).limit(TIMEOUT_MS), {
    node: node as unknown as ThreadNode,
    end,
  })
    .then(() => ({ rounds, ticks: server.ticks }));
  await clock.advance(TIMEOUT_MS);
  return await finished;
}

test("requests that reach no other worker cause no further round, and neither do pings", async () => {
  assertEquals((await shutDown({ getsRequest: true })).rounds, 2);
  assertEquals((await shutDown({ writesToWorker: true })).rounds, 2);
});

test("work that reaches another worker causes further rounds, in which an interval pauses", async () => {
  const { rounds, ticks } = await shutDown({ getsRequest: true, writesToWorker: true });
  assertGreater(rounds, 2);
  assertEquals(ticks, 0);
});

test("an interval runs again while a round stands still", async () => {
  assertGreater((await shutDown({ roundMs: 2_000 })).ticks, 0);
});

test("an interval pauses while its thread leaves", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const server = new Server();
  await ask(system.spawn(() => server)).request();
  const node = { leave: () => new Delay(clock, 500).over } as unknown as ClusterNode;
  const left = leaveQuietly(system, node, TIMEOUT_MS);
  await clock.advance(499);
  assertEquals(server.ticks, 0);
  await clock.advance(1);
  await left;
});
