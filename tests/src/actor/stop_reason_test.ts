// What `ctx.stopReason` says without a cluster. `../sharding/exclusive/handover_test.ts` covers moves.

import { assertEquals } from "@std/assert";
import { ActorSystem, type AddrOf, ask, type ContextOf, MethodActor, SupervisorStrategy, tell } from "../../../mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { test } from "../../support/pure.ts";

class Job extends MethodActor {
  readonly #reasons: unknown[];

  constructor(reasons: unknown[]) {
    super();
    this.#reasons = reasons;
  }
  reason(_: object, ctx: ContextOf<Job>): string | undefined {
    return ctx.stopReason;
  }
  async split(_: object, ctx: ContextOf<Job>): Promise<void> {
    await ask(ctx.spawnChild(() => new Job(this.#reasons))).reason();
  }
  fail(): void {
    throw new Error("The job has failed");
  }
  override stopped(ctx: ContextOf<Job>): void {
    this.#reasons.push(ctx.stopReason);
  }
}

function testReasons(
  expected: string[],
  options: { strategy?: SupervisorStrategy; idleTimeout?: number },
  end: (job: AddrOf<Job>, system: ActorSystem) => unknown,
): void {
  test(`ctx.stopReason is undefined in a handler, and then ${expected.join(" and ")} in stopped`, async () => {
    const clock = new ManualClock();
    await using system = new ActorSystem({ clock, onUnobservedFailure() {} });
    const reasons: unknown[] = [];
    const job = system.spawn(() => new Job(reasons), options);
    assertEquals(await ask(job).reason(), undefined);
    await end(job, system);
    await clock.advance(10_000);
    assertEquals(reasons, expected);
  });
}

const failTwice = (job: AddrOf<Job>) => Promise.all([tell(job).fail(), tell(job).fail()]);

testReasons(["restart", "restart-limit"], { strategy: SupervisorStrategy.restart(1, 60_000) }, failTwice);
testReasons(["failed"], {}, failTwice);
testReasons(["escalated"], { strategy: SupervisorStrategy.escalate }, failTwice);
testReasons(["idle"], { idleTimeout: 100 }, () => {});
testReasons(["parent", "stopped"], {}, (job, system) => ask(job).split().then(() => system.stop(job, { drain: true })));
testReasons(["shutdown", "shutdown"], {}, (job, system) => ask(job).split().then(() => system.shutdown()));
