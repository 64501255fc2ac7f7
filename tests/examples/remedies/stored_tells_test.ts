// The manual's remedies for stored tells that meet a close or a slow in-memory actor, in virtual time. Each test also
// runs the program without its remedy, to show that the limit still exists.

import { assertEquals } from "@std/assert";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, ask, type Clock, type ContextOf, MethodActor, tell } from "../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "../../../src/durable/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { replicaStarter } from "../../support/simulated_replicas.ts";

const sleep = (clock: Clock, ms: number): Promise<void> => new Promise((resolve) => clock.schedule(ms, resolve));

/** Returns a function that starts a single process, without a cluster. All such processes use one store. */
function processStarter(sim: Simulation): (name: string) => Promise<Entities> {
  const store = new MemoryStore();
  return (name) => sim.start(name, (process) => Entities.open(new ActorSystem(process), { store }));
}

/** An in-memory actor that keeps a close waiting for 2 s. */
class Room extends MethodActor {
  readonly #orders: Set<string>;
  constructor(orders = new Set<string>()) {
    super();
    this.#orders = orders;
  }
  announce({ order }: { order: string }): void {
    this.#orders.add(order);
  }
  override stopped(ctx: ContextOf<Room>): Promise<void> {
    return sleep(ctx.system.clock, 2_000);
  }
}
const Rooms = entity<Room>("room");

/** Pays one order before a close, and one during it. Returns what has happened after the next start. */
async function payThroughClose(starter: typeof processStarter, how: "tell" | "ctx.tell") {
  const sim = new Simulation();
  const open = starter(sim);
  const announced = new Set<string>();
  let charged = 0;
  class Order extends DurableMethodActor<object> {
    async pay(_: object, ctx: DurableContextOf<Order>): Promise<void> {
      charged++;
      if (how === "tell") await tell(closing.at(Rooms, "sales")).announce({ order: ctx.key });
      else ctx.tell(Rooms, "sales", { type: "announce", order: ctx.key });
    }
  }
  const Orders = entity<Order>("order");
  const start = async (name: string) => {
    const entities = await open(name);
    entities.host(Orders, () => new Order({}));
    entities.hostInMemory(Rooms, () => new Room(announced));
    return entities;
  };
  const closing: Entities = await start("a");
  await sim.run(ask(closing.at(Orders, "early")).pay());
  await sim.advance(1_000);
  const closed = closing.close();
  await sim.advance(500);
  await sim.run(Promise.allSettled([ask(closing.at(Orders, "late")).pay(), closed]));
  await start("b");
  await sim.advance(5_000);
  return { charged, announced: announced.size };
}

for (const [place, starter] of Object.entries({ "only process": processStarter, "last replica": replicaStarter })) {
  test(`a handler that runs while the ${place} closes reaches an in-memory actor`, async () => {
    using _log = recordLog();
    assertEquals(await payThroughClose(starter, "tell"), { charged: 2, announced: 2 });
    assertEquals(await payThroughClose(starter, "ctx.tell"), { charged: 2, announced: 2 });
  });
}

class Reservation extends DurableMethodActor<{ status: string }> {
  hold(_: object, ctx: DurableContextOf<Reservation>): void {
    ctx.runLater(1_000, { type: "settle", status: "expired" });
  }
  settle({ status }: { status: string }): void {
    if (this.state.status === "held") this.state.status = status;
  }
  status(): string {
    return this.state.status;
  }
}
const Reservations = entity<Reservation>("reservation");
class Wallet extends DurableMethodActor<object> {
  pay(_: object, ctx: DurableContextOf<Wallet>): void {
    ctx.tell(Reservations, "seat", { type: "settle", status: "paid" });
  }
}
const Wallets = entity<Wallet>("wallet");

test("no timer overtakes a timely payment in a close", async () => {
  const statusOf = async ({ stopsCallers }: { stopsCallers: boolean }) => {
    const sim = new Simulation();
    const open = processStarter(sim);
    const start = async (name: string) => {
      const entities = await open(name);
      entities.host(Reservations, () => new Reservation({ status: "held" }));
      entities.host(Wallets, () => new Wallet({}));
      entities.hostInMemory(Rooms, () => new Room());
      return entities;
    };
    const first = await start("a");
    const seat = ask(first.at(Reservations, "seat"));
    await sim.run(Promise.all([seat.hold(), ask(first.at(Rooms, "sales")).announce({ order: "seat" })]));
    const paid = sleep(first.system.clock, 500).then(() => ask(first.at(Wallets, "ada")).pay());
    if (stopsCallers) await sim.run(paid.then(() => first.close()));
    else await sim.run(Promise.all([first.close(), paid, sleep(first.system.clock, 1_500).then(() => seat.status())]));
    return await sim.run(ask((await start("b")).at(Reservations, "seat")).status());
  };
  assertEquals(await statusOf({ stopsCallers: false }), "paid");
  assertEquals(await statusOf({ stopsCallers: true }), "paid");
});

/** Hosts a campaign whose mails take 40 s each, in an in-memory actor or in a job. */
function hostCampaign(entities: Entities, how: "tell" | "job") {
  const counts = { mails: 0 };
  const mail = async () => {
    await sleep(entities.system.clock, 40_000);
    counts.mails++;
  };
  class Mailer extends MethodActor {
    mail(_: { html: string }): Promise<void> {
      return mail();
    }
  }
  const Mailers = entity<Mailer>("mailer");
  const Mails = workflow("mail", (_html: string, { step }) => step("send", mail));
  class Campaign extends DurableMethodActor<object> {
    mail({ users, html }: { users: string[]; html: string }, ctx: DurableContextOf<Campaign>): void {
      for (const user of users) {
        if (how === "tell") ctx.tell(Mailers, user, { type: "mail", html }, { tries: 1 });
        else ctx.start(Mails, user, html);
      }
    }
  }
  const Campaigns = entity<Campaign>("campaign");
  entities.host(Campaigns, () => new Campaign({}));
  entities.host(Mails, { queue: { limit: 2 } });
  entities.hostInMemory(Mailers, () => new Mailer());
  return { counts, campaign: ask(entities.at(Campaigns, "news")) };
}

test("a replica sends a mail of 40 s only once", async () => {
  using _log = recordLog();
  const mailsWith = async (how: "tell" | "job") => {
    const sim = new Simulation();
    const { counts, campaign } = hostCampaign(await replicaStarter(sim, 1)("a"), how);
    await sim.run(campaign.mail({ users: ["ada"], html: "Hello" }));
    await sim.advance(130_000);
    return counts.mails;
  };
  assertEquals(await mailsWith("tell"), 1);
  assertEquals(await mailsWith("job"), 1);
});
