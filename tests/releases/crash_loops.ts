/**
 * The scenarios in which one process keeps crashing. They also run in the earlier releases, so they may use only what
 * all of those have.
 *
 * @module
 */

import { ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../cluster/testing/mod.ts";
import { ActorSystem, type Message } from "../../mod.ts";
import { DurableActor, type DurableContext, Entities, entity, MemoryStore, workflow } from "../../src/durable/mod.ts";
import { SeededRandom } from "../../src/testing/mod.ts";
import { type Outcome, UNMEASURED } from "./outcome.ts";

type Send = Message & { type: "send"; n: number };
type MailerMessage = Send | Message & { type: "plan" };
const Mailers = entity<MailerMessage>("mailer");
const Orders = workflow<void, void>("order");

const MINUTE_MS = 60_000;
const MAILS = 300;

/** Chance decides whether a step overtakes its timeout, so the scenario plays this many orders. */
const ORDERS = 10;

/** An order retries its step, and times out while a timer kills each process. Counts the steps after the timeout. */
async function countLateSteps(seed: number): Promise<number> {
  const sim = new Simulation({ seed });
  const store = new MemoryStore({ shards: 1, forgets: false });
  let lateSteps = 0;
  const start = (isFixed: boolean): Promise<Entities> =>
    sim.start("worker", async (process) => {
      class Mailer extends DurableActor<MailerMessage, object> {
        plan(_: unknown, ctx: DurableContext<MailerMessage>): void {
          ctx.runLater(500, { type: "send", n: 0 });
        }
        async send(): Promise<void> {
          if (isFixed) return;
          sim.crash("worker");
          await new Promise(() => {});
        }
      }
      const charge = (): void => {
        if (!isFixed) throw new Error("The bank is down");
        lateSteps++;
      };
      const node = new ClusterNode("worker", process.addr, process);
      await node.join([]);
      const system = new ActorSystem({ clock: process.clock });
      const entities = await Entities.open(system, { store: process.reach(store), node });
      entities.host(Mailers, () => new Mailer({}));
      entities.host(Orders, (_, { step }) => step("charge", charge), { timeout: 5 * MINUTE_MS });
      return entities;
    });
  const first = await start(false);
  await sim.run(first.at(Orders, "1").start());
  await sim.run(first.at(Mailers, "broken").send({ type: "plan" }));
  for (let deaths = 1; deaths <= 4; deaths++) {
    await sim.until(() => sim.running.length === 0, 60 * MINUTE_MS);
    await sim.advance(deaths === 1 ? 10 * MINUTE_MS : 11_000);
    await start(deaths === 4);
  }
  await sim.advance(MINUTE_MS);
  sim.crash("worker");
  return lateSteps;
}

async function timeoutInCrashLoop(seed: number): Promise<Outcome> {
  let lateSteps = 0;
  for (let order = 0; order < ORDERS; order++) lateSteps += await countLateSteps(seed * ORDERS + order);
  return { ...UNMEASURED, lateSteps };
}

/** Stored tells take 10 s each, and each process is killed after a random time of up to 40 s. */
async function backlogUnderRandomKills(seed: number): Promise<Outcome> {
  const sim = new Simulation({ seed });
  const store = new MemoryStore({ forgets: false });
  // The kills have a generator of their own, so that every release meets the same ones.
  const random = new SeededRandom(seed);
  const sent = new Set<number>();
  const start = (): Promise<Entities> =>
    sim.start("worker", async (process) => {
      class Mailer extends DurableActor<MailerMessage, object> {
        plan(_: unknown, ctx: DurableContext<MailerMessage>): void {
          for (let n = 0; n < MAILS; n++) ctx.tell(Mailers, "outgoing", { type: "send", n });
        }
        async send({ n }: Send): Promise<void> {
          await new Promise<void>((resolve) => process.clock.schedule(10_000, resolve));
          sent.add(n);
        }
      }
      const entities = await Entities.open(new ActorSystem({ clock: process.clock }), { store: process.reach(store) });
      entities.host(Mailers, () => new Mailer({}));
      return entities;
    });
  await sim.run((await start()).at(Mailers, "list").send({ type: "plan" }));
  while (sent.size < MAILS && sim.now < 600 * MINUTE_MS) {
    await sim.advance(random.next() * 40_000);
    sim.crash("worker");
    await sim.advance(2_000);
    await start();
  }
  sim.crash("worker");
  return { ...UNMEASURED, finish: Math.round(sim.now / 1_000), lostJobs: MAILS - sent.size };
}

/** The scenarios by name. Each takes a seed. */
export const CRASH_LOOPS: Readonly<Record<string, (seed: number) => Promise<Outcome>>> = {
  "workflow-timeout/crash-loop": timeoutInCrashLoop,
  "slow-tells/random-kills": backlogUnderRandomKills,
};
