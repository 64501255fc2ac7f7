// A replica stalls during a step, another one repeats that step, and the first then goes on. In virtual time.

import { assertEquals, assertGreater } from "@std/assert";
import { ask } from "@cinema/cinema";
import {
  DurableMethodActor,
  type Entities,
  entity,
  MemoryStore,
  type StepContext,
  workflow,
} from "@cinema/cinema/durable";
import { Simulation } from "@cinema/cinema/testing";
import { test } from "../../../support/pure.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { parkAll } from "../../../support/parking.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { replicaStarter } from "../../../support/simulated_replicas.ts";
import { engineOf, onlyShared, sharedStoreOf } from "../../durable/engines.ts";
import { type Code, Counters, live } from "../jobs.ts";

class Account extends DurableMethodActor<{ cents: number; isOpen: boolean }> {
  /** Changes nothing while the account is not open. */
  deposit({ cents }: { cents: number }): number | undefined {
    return this.state.isOpen ? this.state.cents += cents : undefined;
  }
  open(): void {
    this.state.isOpen = true;
  }
}
const Accounts = entity<Account>("account");
const Payouts = workflow<void, void>("payout");

/** Pauses the worker of the first attempt just before its deposit, which is made in a step or in its undo. */
async function afterStall(part: "step" | "undo", isOpen = true) {
  const sim = new Simulation();
  const start = replicaStarter(sim, 1);
  const attempts: string[] = [];
  const hostPayouts = (entities: Entities, host: string) => {
    const run = async ({ at }: StepContext): Promise<void> => {
      attempts.push(host);
      await new Promise<void>((resolve) => entities.system.clock.schedule(200, resolve));
      if (await ask(at(Accounts, "ada")).deposit({ cents: 900 }) === undefined) throw new Error("It is not open yet");
    };
    entities.host(Payouts, async (_, { step }) => {
      if (part === "step") return await step("pay", run);
      await step("charge", () => 1, { undo: (_, ctx) => run(ctx) });
      await step("ship", () => Promise.reject(new Error("Sold out")), { tries: 1 });
    });
  };
  const bank = await start("a");
  bank.host(Accounts, () => new Account({ cents: 0, isOpen }));
  for (const host of ["one", "two"]) hostPayouts(await start(host), host);
  await sim.advance(10_000);
  await sim.run(bank.at(Payouts, "1").start());
  await sim.until(() => attempts.length === 1);
  sim.pause(attempts[0]!, 180_000);
  await sim.until(() => attempts.length === 2);
  await sim.advance(500);
  await sim.run(ask(bank.at(Accounts, "ada")).open());
  await sim.advance(220_000);
  return { attempts: attempts.length, cents: await sim.run(ask(bank.at(Accounts, "ada")).deposit({ cents: 0 })) };
}

for (const part of ["step", "undo"] as const) {
  test(`the call of a stalled ${part} is not handled again after another replica has repeated it`, async () => {
    using _ = recordLog();
    assertEquals(await afterStall(part), { attempts: 2, cents: 900 });
  });
}

test("a stalled call is not handled again if its successor's first call has changed nothing", async () => {
  using _ = recordLog();
  assertEquals(await afterStall("step", false), { attempts: 3, cents: 900 });
});

/** Runs a step, with a restart after 2 s. Returns how many replies to it are left after its end. */
async function repliesLeft(isShared: boolean, run: (ctx: StepContext) => Promise<unknown>): Promise<number> {
  const clock = new ManualClock();
  const memory = new MemoryStore({ forgets: false, shards: 1 });
  const replies = new Set<string>();
  const store = interceptedStore(isShared ? onlyShared(sharedStoreOf(memory, clock)) : memory, {
    commit: (commit, { actors }) => {
      for (const id of actors.get("counter/c")?.answered.keys() ?? []) replies.add(id);
      return commit();
    },
  });
  const code: Code = (_, { step }) => step("s", run, { backoff: () => 5_000 });
  await live(code, (job) => job.start(0).then(() => clock.advance(2_000)), { store, clock });
  await live(code, () => clock.advance(120_000), { store, clock });
  const table = isShared ? sharedStoreOf(memory, clock).shard("counter", 0) : engineOf(memory);
  const rows = await Promise.all([...replies].map((id) => table.answered("counter/c", id)));
  assertGreater(rows.length, 0);
  return rows.filter((row) => row !== undefined).length;
}

const polling = async ({ at, attempt }: StepContext) => {
  await at(Counters, "c").send({ type: "read" });
  if (attempt < 10) throw new Error("Not yet");
};

test("a resumed step that polls keeps only its first and last reply, and none without a shared store", async () => {
  using _log = recordLog();
  assertEquals(
    { shared: await repliesLeft(true, polling), own: await repliesLeft(false, polling) },
    { shared: 2, own: 0 },
  );
  using _parking = parkAll();
  assertEquals(await repliesLeft(true, polling), 2);
});

test("a first attempt on a shared store deletes its replies, even if it has sent a tell", async () => {
  const run = async ({ at }: StepContext) => {
    await at(Counters, "c").doSend({ type: "add", n: 1 });
    await at(Counters, "c").send({ type: "read" });
  };
  assertEquals(await repliesLeft(true, run), 0);
});
