// A `stopped` hook that closes an HTTP server waits for requests that read from the entities.

import { assertEquals } from "@std/assert";
import { ActorSystem, MethodActor } from "../../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore, workflow } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

class Auction extends DurableMethodActor<{ best: number }> {
  best(): number {
    return this.state.best;
  }
}
const Auctions = entity<Auction>("auction");
const Orders = workflow("order", (ms: number, { sleep }) => sleep(ms).then(() => "shipped"));

/** Shuts down a system with this `stopped` hook, and returns how long that takes, and what it logs. */
async function shutDown(hookOf: (entities: Entities) => () => Promise<unknown>) {
  using log = recordLog();
  const clock = new ManualClock();
  const system = new ActorSystem({ clock });
  const entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
  entities.host(Auctions, () => new Auction({ best: 0 }));
  entities.host(Orders);
  await entities.at(Orders, "slow").start(3_600_000);
  await entities.at(Orders, "quick").start(0);
  const hook = hookOf(entities);
  class Listener extends MethodActor {
    override async stopped(): Promise<void> {
      await hook();
    }
  }
  system.spawn(() => new Listener());
  await clock.advance(1_000);
  const [tookMs] = await Promise.all([system.shutdown().then(() => clock.now() - 1_000), clock.advance(11_000)]);
  return { seconds: Math.round(tookMs / 1_000), logged: log.records.map(({ code }) => code) };
}

const READERS: Record<string, (entities: Entities) => Promise<unknown>> = {
  "subscribe()": (entities) => Array.fromAsync(entities.subscribe(Auctions, "vase")),
  "output()": (entities) => Array.fromAsync(entities.at(Orders, "slow").output()),
  "result()": (entities) => entities.at(Orders, "slow").result(),
};

for (const [name, read] of Object.entries(READERS)) {
  test(`a stopped hook that waits for a reader of ${name} ends after a second, and is not reported`, async () => {
    const outcome = await shutDown((entities) => {
      const request = read(entities).catch(String);
      return () => request;
    });
    assertEquals(outcome, { seconds: 1, logged: [] });
  });
}

test("a stopped hook can read the result of a workflow that has ended", async () => {
  let result: string | undefined;
  await shutDown((entities) => async () => result = await entities.at(Orders, "quick").result());
  assertEquals(result, "shipped");
});
