// A replica stalls during a step, another one repeats that step, and the first then goes on. In virtual time.

import { assertEquals } from "@std/assert";
import { ask } from "@cinema/cinema";
import { DurableMethodActor, type Entities, entity, type StepContext, workflow } from "@cinema/cinema/durable";
import { Simulation } from "@cinema/cinema/testing";
import { test } from "../../../../support/pure.ts";
import { recordLog } from "../../../../support/recorded_log.ts";
import { replicaStarter } from "../../../../support/simulated_replicas.ts";

class Account extends DurableMethodActor<{ cents: number }> {
  deposit({ cents }: { cents: number }): number {
    return this.state.cents += cents;
  }
}
const Accounts = entity<Account>("account");
const Payouts = workflow<void, void>("payout");

/** Pauses the worker of the first attempt just before its deposit, which is made in a step or in its undo. */
async function afterStall(part: "step" | "undo") {
  const sim = new Simulation();
  const start = replicaStarter(sim, 1);
  const attempts: string[] = [];
  const hostPayouts = (entities: Entities, host: string) => {
    const run = async ({ at }: StepContext): Promise<void> => {
      attempts.push(host);
      await new Promise<void>((resolve) => entities.system.clock.schedule(200, resolve));
      await ask(at(Accounts, "ada")).deposit({ cents: 900 });
    };
    entities.host(Payouts, async (_, { step }) => {
      if (part === "step") return await step("pay", run);
      await step("charge", () => 1, { undo: (_, ctx) => run(ctx) });
      await step("ship", () => Promise.reject(new Error("Sold out")), { tries: 1 });
    });
  };
  const bank = await start("a");
  bank.host(Accounts, () => new Account({ cents: 0 }));
  for (const host of ["one", "two"]) hostPayouts(await start(host), host);
  await sim.advance(10_000);
  await sim.run(bank.at(Payouts, "1").start());
  await sim.until(() => attempts.length === 1);
  sim.pause(attempts[0]!, 180_000);
  await sim.advance(220_000);
  return { attempts: attempts.length, cents: await sim.run(ask(bank.at(Accounts, "ada")).deposit({ cents: 0 })) };
}

for (const part of ["step", "undo"] as const) {
  test(`the call of a stalled ${part} is not handled again after another replica has repeated it`, async () => {
    using _ = recordLog();
    assertEquals(await afterStall(part), { attempts: 2, cents: 900 });
  });
}
