// What the senders to an in-memory actor see if its handler lets the failure of its own ask through. In virtual time.
// `tests/sim/ask_outcomes_test.ts` checks the outcomes of asks on each path.

import { assertEquals, assertInstanceOf, assertRejects } from "@std/assert";
import {
  ActorFailedError,
  ask,
  type ContextOf,
  LateReply,
  MailboxClosedError,
  MethodActor,
  replyStream,
} from "../../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
} from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { collect, Site } from "../../web/site.ts";
import { Nodes } from "../../sharding/nodes.ts";

/** Runs a function for each message. */
class Clerk extends MethodActor {
  readonly #act: (n: number) => Promise<unknown>;
  constructor(act: (n: number) => Promise<unknown>) {
    super();
    this.#act = act;
  }
  file({ n }: { n: number }): Promise<unknown> {
    return this.#act(n);
  }
  status(): Promise<unknown> {
    return this.#act(0);
  }
  read(_: object, ctx: ContextOf<Clerk>): ReadableStream<unknown> {
    const act = this.#act;
    return replyStream(ctx, async function* () {
      yield await act(0);
    });
  }
}
const Clerks = entity<Clerk>("clerk");

/** Stores a numbered tell to the clerk for each payment. */
class Order extends DurableMethodActor<{ paid: number }> {
  pay(options: { tries?: number }, ctx: DurableContextOf<Order>): void {
    ctx.tell(Clerks, "ada", { type: "file", n: ++this.state.paid }, options.tries ? { tries: options.tries } : {});
  }
}
const Orders = entity<Order>("order");

class Ledger extends DurableMethodActor<{ amounts: number[] }> {
  book({ n }: { n: number }): number[] {
    this.state.amounts.push(n);
    return this.state.amounts;
  }
  amounts(): number[] {
    return this.state.amounts;
  }
}
const Ledgers = entity<Ledger>("ledger");
const hostLedgers = (entities: Entities): void => entities.host(Ledgers, () => new Ledger({ amounts: [] }));

class Silent extends MethodActor {
  keep(): LateReply<void> {
    return new LateReply();
  }
}

/** Fails like an ask of an actor that has ended. */
function askEnded(): Promise<never> {
  return Promise.reject(new MailboxClosedError("The archive has ended", { target: "/archive", messageType: "keep" }));
}

/** Hosts clerks that run `act`, and the orders that tell them. */
function hostShop(entities: Entities, act: (n: number) => Promise<unknown>): void {
  entities.hostInMemory(Clerks, () => new Clerk(act));
  entities.host(Orders, () => new Order({ paid: 0 }));
}

test("a caller on any node finds the undelivered inner ask in the cause of its error, and can retry", async () => {
  await using nodes = new Nodes(null);
  const clerk = (): Clerk => new Clerk((n) => n === 1 ? askEnded() : Promise.resolve("filed"));
  const host = await nodes.start("host", (entities) => entities.hostInMemory(Clerks, clerk));
  for (const from of [host, await nodes.start("caller", () => {})]) {
    const ada = ask(from.at(Clerks, "ada"));
    const { cause } = await nodes.run(assertRejects(() => ada.file({ n: 1 }), ActorFailedError));
    assertInstanceOf(cause, Error);
    assertEquals(cause.name, "MailboxClosedError");
    assertEquals(await nodes.run(ada.file({ n: 2 })), "filed");
  }
});

test("the reader of a reply stream gets the error of an inner ask unwrapped", async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system);
  entities.hostInMemory(Clerks, () => new Clerk(askEnded));
  const items = await ask(entities.at(Clerks, "ada")).read();
  await assertRejects(() => Array.fromAsync(items), MailboxClosedError);
});

test("a closing replica passes on the asks that it has not begun, and each is handled once", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 4 }));
  const handled: number[] = [];
  const act = (n: number): Promise<void> => {
    handled.push(n);
    return new Promise((resolve) => nodes.clock.schedule(300, resolve));
  };
  const host = (entities: Entities): void => entities.hostInMemory(Clerks, () => new Clerk(act));
  const stays = await nodes.start("stays", host);
  const closes = await nodes.start("closes", host);
  await nodes.clock.advance(10_000);
  const numbers = Array.from({ length: 120 }, (_, n) => n);
  const pending: Promise<unknown>[] = [];
  for (const n of numbers) {
    pending.push(ask(stays.at(Clerks, `${n % 40}`)).file({ n }));
    if (n === 50) pending.push(closes.close());
    await nodes.clock.advance(20);
  }
  await nodes.run(Promise.all(pending));
  assertEquals(handled.sort((a, b) => a - b), numbers);
});

for (const place of ["the gateway's node", "another node"]) {
  test(`a page's live stream resumes after the query of an actor on ${place} could not ask`, async () => {
    using _log = recordLog();
    await using site = new Site();
    let isDown = true;
    const clerk = (): Clerk => new Clerk(() => isDown ? askEnded() : Promise.resolve("filed"));
    const host = (entities: Entities): void => entities.hostInMemory(Clerks, clerk);
    if (place === "another node") await site.nodes.start("host", host);
    await site.start("a", {
      kinds: ({ expose, accept }) => ({
        clerk: expose(Clerks, { allow: () => true, live: { status: accept() } }),
      }),
    }, place === "another node" ? () => {} : host);
    const shown = collect(site.page("ada").at("clerk", "ada").live({ type: "status" }));
    await site.clock.advance(10_000);
    isDown = false;
    await site.clock.advance(60_000);
    assertEquals(shown, ["filed"]);
  });
}

test("stored tells keep their order through minutes in which the asks of their handler fail", async () => {
  using _log = recordLog();
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  const { clock } = system;
  const archive = ask(system.spawn(() => new Silent()));
  const filed: number[] = [];
  hostShop(entities, async (n) => {
    if (clock.now() < 100_000) await askEnded();
    if (clock.now() < 300_000) await archive.keep({}, { timeout: 100 });
    filed.push(n);
  });
  for (let n = 0; n < 5; n++) {
    await ask(entities.at(Orders, "17")).pay({});
    await clock.advance(40_000);
  }
  await clock.advance(300_000);
  assertEquals(filed, [1, 2, 3, 4, 5]);
});

for (const place of ["its own node", "another node"]) {
  test(`the upgrade step keeps a tell's tries and a live stream whose handler asks an actor on ${place}`, async () => {
    using _log = recordLog();
    await using site = new Site();
    let isDown = true;
    const Archives = entity<Clerk>("archive");
    const archive = (): Clerk => new Clerk(() => isDown ? askEnded() : Promise.resolve());
    const hostArchives = (entities: Entities): void => entities.hostInMemory(Archives, archive);
    if (place === "another node") await site.nodes.start("host", hostArchives);
    const filed: number[] = [];
    let shop!: Entities;
    async function file(n: number): Promise<string> {
      await ask(shop.at(Archives, "main")).file({ n }).catch((error) => {
        throw error.cause?.outcome === "not-delivered" ? new MailboxClosedError(error.message, error) : error;
      });
      if (n > 0) filed.push(n);
      return "filed";
    }
    await site.start("a", {
      kinds: ({ expose, accept }) => ({ clerk: expose(Clerks, { allow: () => true, live: { status: accept() } }) }),
    }, (entities) => {
      shop = entities;
      hostShop(entities, file);
      if (place === "its own node") hostArchives(entities);
    });
    const shown = collect(site.page("bob").at("clerk", "bob").live({ type: "status" }));
    await site.run(ask(shop.at(Orders, "17")).pay({ tries: 2 }));
    await site.clock.advance(20_000);
    isDown = false;
    await site.clock.advance(90_000);
    assertEquals({ filed, shown }, { filed: [1], shown: ["filed"] });
  });
}

test("a stored tell uses up its tries if its handler turns an inner failure into an error of its own", async () => {
  using _log = recordLog();
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  let runs = 0;
  hostShop(entities, (n) => {
    runs += n;
    return askEnded().catch((cause) => Promise.reject(new Error("The archive has failed", { cause })));
  });
  await ask(entities.at(Orders, "17")).pay({ tries: 2 });
  await system.clock.advance(600_000);
  assertEquals(runs, 2);
});

test("stored tells keep their tries and their order through a deployment of what their handler asks", async () => {
  using _log = recordLog();
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const shop = await nodes.start(
    "shop",
    (entities) => hostShop(entities, (n) => ask(entities.at(Ledgers, "main")).book({ n })),
  );
  const old = await nodes.start("old", hostLedgers);
  for (const n of [1, 2, 3, 4]) {
    if (n === 2) await nodes.run(old.close());
    if (n === 4) await nodes.start("new", hostLedgers);
    await nodes.run(ask(shop.at(Orders, "17")).pay({ tries: 2 }));
    await nodes.clock.advance(15_000);
  }
  await nodes.clock.advance(60_000);
  assertEquals(await nodes.run(ask(shop.at(Ledgers, "main")).amounts()), [1, 2, 3, 4]);
});

test("a stored tell keeps its tries while the store refuses what its handler saves", async () => {
  using _log = recordLog();
  await using system = new VirtualSystem();
  const store = new MemoryStore();
  await using entities = await Entities.open(system, { store });
  const ledger = ask(entities.at(Ledgers, "main"));
  hostLedgers(entities);
  hostShop(entities, async (n) => {
    await new Promise<void>((resolve) => system.clock.schedule(100, resolve));
    await ledger.book({ n });
  });
  await ask(entities.at(Orders, "17")).pay({ tries: 2 });
  store.failCommits(Infinity);
  await system.clock.advance(20_000);
  store.failCommits(0);
  await system.clock.advance(120_000);
  assertEquals(await ledger.amounts(), [1]);
});

test("a stored tell keeps its tries while the system of its receiver's node is shut down", async () => {
  using _log = recordLog();
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const filed: number[] = [];
  const host = (entities: Entities): void =>
    entities.hostInMemory(Clerks, () => new Clerk((n) => Promise.resolve(filed.push(n))));
  const old = await nodes.start("old", host);
  const shop = await nodes.start("shop", (entities) => entities.host(Orders, () => new Order({ paid: 0 })));
  await nodes.run(old.system.shutdown());
  await nodes.run(ask(shop.at(Orders, "17")).pay({ tries: 1 }));
  await nodes.clock.advance(5_000);
  await nodes.start("new", host);
  await nodes.run(old.close());
  await nodes.clock.advance(60_000);
  assertEquals(filed, [1]);
});

test('a synchronous durable handler passes on a "not-delivered", and leaves its state unchanged', async () => {
  using _log = recordLog();
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  class Poll extends DurableMethodActor<{ votes: number }> {
    vote(): number {
      this.state.votes++;
      entities.at(Clerks, "ada").trySend({ type: "file", n: 1 });
      return this.state.votes;
    }
  }
  const Polls = entity<Poll>("poll");
  entities.host(Polls, () => new Poll({ votes: 0 }));
  const poll = ask(entities.at(Polls, "lunch"));
  await assertRejects(() => poll.vote(), MailboxClosedError);
  entities.hostInMemory(Clerks, () => new Clerk(() => Promise.resolve()));
  assertEquals(await poll.vote(), 1);
});
