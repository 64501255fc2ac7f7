// An ask by key passes on to the key's next actor, but has one deadline, and starts at most ten. In virtual time.

import { assertEquals, assertInstanceOf, assertRejects } from "@std/assert";
import {
  ask,
  AskTimeoutError,
  type ContextOf,
  MailboxClosedError,
  MessageError,
  MethodActor,
} from "../../../../mod.ts";
import { Entities, entity } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { Fleet } from "../../sharding/in_memory/room_fleet.ts";

type Start = (ctx: ContextOf<Job>) => void | Promise<void>;

/** Answers one ask, and stops. */
class Job extends MethodActor {
  readonly #start: Start;

  constructor(start: Start) {
    super();
    this.#start = start;
  }
  override started(ctx: ContextOf<Job>): void | Promise<void> {
    return this.#start(ctx);
  }
  run({ n }: { n: number }, ctx: ContextOf<Job>): number {
    ctx.stop();
    return n;
  }
}
const Jobs = entity<Job>("job");
const TWENTY = Array.from({ length: 20 }, (_, n) => n);

const QUIET = { onUnobservedFailure: () => {} };

class Ticker extends MethodActor {
  override started(ctx: ContextOf<Ticker>): void {
    ctx.runInterval(1, { type: "tick" });
  }
  tick(): void {}
}

/** Returns a job whose first `failures` starts throw. */
function hostFailing(entities: Entities, failures: number) {
  let starts = 0;
  const start = (): void => {
    if (++starts <= failures) throw new Error(`Start ${starts} has failed`);
  };
  entities.hostInMemory(Jobs, () => new Job(start));
  return ask(entities.at(Jobs, "one"));
}

test("an ask fails with the error of the tenth actor that it has started in vain", async () => {
  await using system = new VirtualSystem(QUIET);
  await using entities = await Entities.open(system, {});
  const error = await assertRejects(() => hostFailing(entities, 10).run({ n: 1 }), MailboxClosedError);
  assertEquals(String(error.cause), "Error: Start 10 has failed");
});

test("an ask is answered by the tenth actor that it starts", async () => {
  await using system = new VirtualSystem(QUIET);
  await using entities = await Entities.open(system, {});
  assertEquals(await hostFailing(entities, 9).run({ n: 1 }), 1);
});

test("twenty waiting asks are answered by actors that each stop after one", async () => {
  await using system = new VirtualSystem(QUIET);
  await using entities = await Entities.open(system, {});
  const job = hostFailing(entities, 1);
  assertEquals(await Promise.all(TWENTY.map((n) => job.run({ n }))), TWENTY);
});

test("an ask keeps its deadline when it passes on to the next actor, and its error names the whole timeout", async () => {
  await using system = new VirtualSystem(QUIET);
  await using entities = await Entities.open(system, {});
  entities.hostInMemory(Jobs, () => new Job((ctx) => ctx.sleep(250)));
  const job = ask(entities.at(Jobs, "one"));
  const results = Promise.all([1, 2, 3].map((n) => job.run({ n }, { timeout: 600 }).catch((error) => error)));
  await system.clock.advance(1_000);
  const [first, second, third] = await results;
  assertInstanceOf(third, AskTimeoutError);
  assertEquals({ first, second, timeoutMs: third.timeoutMs }, { first: 1, second: 2, timeoutMs: 600 });
});

test("an ask is not passed on if its timeout has run out while the event loop was blocked", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const entities = await fleet.join("host");
  entities.hostInMemory(Jobs, () => new Job(() => sim.compute("host", 700)));
  const job = ask(entities.at(Jobs, "one"));
  const replies = Promise.all([job.run({ n: 1 }), job.run({ n: 2 }, { timeout: 600 })]);
  const error = await assertRejects(() => sim.run(replies), MessageError);
  assertEquals(error.outcome, "not-delivered");
});

test("waiting asks fail within their timeout while each start fails slowly in a busy system", async () => {
  await using system = new VirtualSystem(QUIET);
  await using entities = await Entities.open(system, {});
  system.spawn(() => new Ticker());
  const start: Start = async (ctx) => {
    await ctx.sleep(20);
    throw new Error("The database is down");
  };
  entities.hostInMemory(Jobs, () => new Job(start));
  let failed = 0;
  for (const n of TWENTY) ask(entities.at(Jobs, "one")).run({ n }, { timeout: 70 }).catch(() => failed++);
  await system.clock.advance(75);
  const failedInTime = failed;
  await Promise.all([entities.close(), system.clock.advance(200)]);
  assertEquals(failedInTime, TWENTY.length);
});
