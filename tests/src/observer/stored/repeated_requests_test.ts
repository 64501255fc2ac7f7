// A POST that a browser, a proxy or a script repeats with the same `cinema-request` header.

import { assertEquals } from "@std/assert";
import { observer } from "../../../../src/observer/mod.ts";
import { TakenRequests } from "../../../../src/observer/stored/taken_requests.ts";
import { ActorSystem, Rejection } from "../../../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock, Simulation } from "@cinema/cinema/testing";
import { HERE } from "../../../support/observer.ts";
import { replicaStarter } from "../../../support/simulated_replicas.ts";
import { stub } from "../../../support/std_testing.ts";
import { client, TOKEN } from "../client.ts";

const DAY = 86_400_000;
const Payouts = workflow<null, void>("payout");
const Naps = workflow<null, void>("nap");

class Account extends DurableMethodActor<{ cents: number }> {
  add({ cents }: { cents: number }) {
    return this.state.cents += cents;
  }
  look() {
    return this.state.cents += 1;
  }
}
const Accounts = entity<Account>("account");
const ADD = { action: "send", kind: "account", key: "ada", message: { type: "add", cents: 5 } };
const ONE_CHANGED = { total: 1, changed: 1, unchanged: 0, failed: 0, errors: [], isOver: true };

/** Two observers. They belong to two replicas, or are the same observer of a process with its own store. */
async function service(where: "another replica" | "the same process") {
  const sim = new Simulation({ seed: 1 });
  const start = replicaStarter(sim);
  const openAlone = () =>
    sim.start("a", (process) => {
      return Entities.open(new ActorSystem({ ...process, onUnobservedFailure() {} }), { store: new MemoryStore() });
    });
  const replicas = where === "another replica" ? [await start("a"), await start("b")] : [await openAlone()];
  const paid: string[] = [];
  const pages = replicas.map((entities) => {
    entities.host(Payouts, async (_, { key, step }) => {
      await step("pay", () => void paid.push(key));
      await step("mail", () => Promise.reject(new Rejection("The mail provider is down")));
    }, { strict: true });
    entities.host(Naps, async (_, { sleep }) => {
      await sleep(DAY);
      await sleep(DAY);
    }, { strict: true, queue: {} });
    entities.host(Accounts, () => new Account({ cents: 0 }));
    const { system } = entities;
    return observer(system, { clock: system.clock, token: TOKEN, admin: true, control: true, data: true });
  });
  await sim.advance(5_000);
  const [first, second = first] = pages.map((page) => client(page, (promise) => sim.run(promise)));
  let requests = 0;
  return {
    sim,
    entities: replicas[0]!,
    paid,
    pages,
    first: first!,
    second: second!,
    async startAll(kind: typeof Naps, count: number) {
      const keys = Array.from({ length: count }, (_, n) => `${n}`);
      await sim.run(Promise.all(keys.map((key) => replicas[0]!.at(kind, key).start(null))));
      await sim.advance(1_000);
      paid.length = 0;
      return keys;
    },
    /** Makes a request, and repeats it a second later. Returns the answer, which must be the same. */
    async postTwice(body: object) {
      const headers = { "cinema-request": `request-${++requests}` };
      const answer = await first!.post(body, headers);
      await sim.advance(1_000);
      const repeat = await second!.post(body, headers);
      await sim.advance(1_000);
      assertEquals(
        [answer.status, repeat.status],
        [200, 200],
        `${JSON.stringify(body)}: ${answer.text} ${repeat.text}`,
      );
      assertEquals(repeat.body, answer.body);
      return answer.body;
    },
    /** Makes a request, and drops its connection after two lines. */
    async postAndDrop(body: object, id: string) {
      const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json", "cinema-request": id };
      const init = { method: "POST", headers, body: JSON.stringify(body) };
      const response = await sim.run(
        Promise.resolve(pages[0]!(new Request("http://localhost/repair.json", init), HERE)),
      );
      const reader = response.body!.getReader();
      await sim.run(reader.read().then(() => reader.read()).then(() => reader.cancel()));
      await sim.advance(1_000);
    },
    [Symbol.dispose]() {
      for (const page of pages) page[Symbol.dispose]();
      for (const host of sim.running) sim.crash(host);
    },
  };
}

for (const where of ["another replica", "the same process"] as const) {
  Deno.test(`a repair that is repeated at ${where} takes effect once, and gets the first answer`, async () => {
    using shop = await service(where);
    const { sim, entities } = shop;
    await shop.startAll(Payouts, 1);
    await shop.postTwice({ action: "rerun", kind: "payout", key: "0" });
    assertEquals(shop.paid, ["0"]);
    await shop.postTwice({ action: "fork", kind: "payout", key: "0", to: "copy", from: "mail" });
    await shop.postTwice({ action: "delete", kind: "payout", key: "0" });

    const nap = { kind: "nap", key: "0" };
    await shop.postTwice({ action: "start", ...nap, input: null });
    await shop.postTwice({ action: "wake", ...nap });
    assertEquals((await sim.run(entities.at(Naps, "0").status())).waits, "sleep#2");
    for (const action of ["pause", "resume", "cancel"]) await shop.postTwice({ action, ...nap });
    await sim.run(entities.schedule(Naps, "daily").set({ cron: "0 7 * * *", input: null }));
    const backfill = { action: "backfill", kind: "nap", schedule: "daily", from: "1970-01-01", to: "1970-01-01" };
    assertEquals((await shop.postTwice(backfill)).newKeys.length, 1);
    await shop.postTwice({ action: "pause-queue", kind: "nap" });
    await shop.postTwice({ action: "limit-queue", kind: "nap", limits: { concurrency: 2 } });
    await shop.postTwice({ action: "resume-queue", kind: "nap" });
  });

  Deno.test(`a message or a trigger that is repeated at ${where} is handled once`, async () => {
    using shop = await service(where);
    assertEquals((await shop.postTwice(ADD)).reply.value, 5);
    assertEquals((await shop.postTwice(ADD)).reply.value, 10, "a new id is a new request");
    await shop.sim.run(shop.entities.schedule(Payouts, "yearly").set({ cron: "0 0 1 1 *", input: null }));
    for (const action of ["trigger", "pause", "resume", "delete-schedule"]) {
      await shop.postTwice({ action, kind: "payout", schedule: "yearly" });
    }
    assertEquals(shop.paid.length, 1);
  });

  Deno.test(`a trigger and a backfill with an idempotency key run once, also ten minutes later at ${where}`, async () => {
    using shop = await service(where);
    const { sim, entities } = shop;
    await sim.run(entities.schedule(Payouts, "yearly").set({ cron: "0 0 1 1 *", input: null }));
    const schedule = { kind: "payout", schedule: "yearly" };
    const trigger = { action: "trigger", ...schedule, idempotencyKey: "1" };
    const range = { from: "1970-01-01", to: "1970-01-01T00:00:01Z" };
    const backfill = { action: "backfill", ...schedule, ...range, idempotencyKey: "2" };
    for (const body of [trigger, backfill]) {
      shop.paid.length = 0;
      await shop.first.post(body, { "cinema-request": "1" });
      await sim.advance(600_000);
      await sim.run(entities.at(Payouts, shop.paid[0]!).delete());
      const { status } = await shop.second.post(body, { "cinema-request": "1" });
      await sim.advance(1_000);
      assertEquals({ status, runs: shop.paid.length }, { status: 200, runs: 1 }, body.action);
    }
    assertEquals((await shop.first.post({ ...trigger, action: "pause" })).status, 400);
  });

  Deno.test(`a bulk repair that is repeated at ${where} changes each workflow once, and counts all`, async () => {
    using shop = await service(where);
    const keys = await shop.startAll(Payouts, 20);
    await shop.startAll(Naps, 20);
    const all = { ...ONE_CHANGED, total: 20, changed: 20 };
    // A payout that is rerun soon matches again. A cancelled nap never does, and each fork is one more match.
    for (
      const [id, body] of Object.entries({
        rerun: { action: "rerun", kind: "payout", filter: { status: "undone" }, count: 20 },
        cancel: { action: "cancel", kind: "nap", filter: { status: "running" }, count: 20 },
        fork: { action: "fork", kind: "payout", suffix: "b", from: "mail", filter: { status: "undone" }, count: 20 },
      })
    ) {
      await shop.postAndDrop(body, id);
      const expected = { ...all, statuses: { undone: 20 } };
      assertEquals((await shop.second.post(body, { "cinema-request": id })).body, expected, id);
      await shop.sim.advance(1_000);
      assertEquals((await shop.first.post(body, { "cinema-request": id })).body, expected, id);
    }
    assertEquals(shop.paid.toSorted(), keys.toSorted());
  });

  Deno.test(`a copied header at ${where} is a new request with another body, or after two minutes`, async () => {
    using shop = await service(where);
    const headers = { "cinema-request": "copied" };
    const add = async (body: object) => (await shop.second.post(body, headers)).body.reply.value;
    await shop.startAll(Payouts, 1);
    const rerun = { action: "rerun", kind: "payout", key: "0" };
    await shop.first.post(rerun, headers);
    await shop.first.post(ADD, headers);
    assertEquals(await add({ ...ADD, message: { type: "add", cents: 1 } }), 6);
    await shop.sim.advance(121_000);
    assertEquals(await add(ADD), 11);
    await shop.second.post(rerun, headers);
    await shop.sim.advance(1_000);
    assertEquals(shop.paid, ["0", "0"]);
  });
}

Deno.test("a request that arrives at two replicas at the same time takes effect once", async () => {
  using shop = await service("another replica");
  await shop.startAll(Payouts, 1);
  const headers = { "cinema-request": "1" };
  for (const body of [{ action: "rerun", kind: "payout", key: "0" }, ADD]) {
    const posts = shop.pages.map((page) => client(page, (promise) => promise).post(body, headers));
    const [one, other] = await shop.sim.run(Promise.all(posts));
    assertEquals({ status: one!.status, body: one!.body }, { status: 200, body: other!.body });
  }
  assertEquals({ paid: shop.paid, cents: (await shop.first.post(ADD)).body.reply.value }, { paid: ["0"], cents: 10 });
});

Deno.test("an actor's message is handled once, even if it has the type of one of Cinema's own reads", async () => {
  using shop = await service("another replica");
  assertEquals((await shop.postTwice({ ...ADD, message: { type: "look" } })).reply.value, 1);
});

Deno.test("a request that has not changed a schedule can read it to say why", async () => {
  using shop = await service("another replica");
  const { body } = await shop.first.post({ action: "pause", kind: "payout", schedule: "x" }, { "cinema-request": "1" });
  assertEquals(body.error, 'Cannot pause the schedule "x": it does not exist');
});

Deno.test("a request that prolongs a pause gets the same answer at another replica", async () => {
  using shop = await service("another replica");
  // The observer computes the end of a pause from the wall clock.
  using _ = stub(Date, "now", () => shop.entities.system.clock.now());
  const pause = { action: "pause-queue", kind: "nap" };
  await shop.postTwice({ ...pause, forMs: DAY });
  await shop.postTwice({ ...pause, forMs: 2 * DAY });
  assertEquals((await shop.first.post({ ...pause, forMs: DAY })).status, 409, "a pause is not shortened");
});

Deno.test("a request is recognized after the replica that has handled it was killed", async () => {
  using shop = await service("another replica");
  const keys = await shop.startAll(Payouts, 6);
  const bodies = keys.flatMap((key) => [{ action: "rerun", kind: "payout", key }, { ...ADD, key }]);
  const headers = { "cinema-request": "1" };
  const answers = [];
  for (const body of bodies) answers.push((await shop.first.post(body, headers)).body);
  await shop.sim.advance(1_000);
  shop.sim.crash("a");
  for (const body of bodies) assertEquals((await shop.second.post(body, headers)).body, answers.shift());
  await shop.sim.advance(1_000);
  assertEquals(shop.paid, keys);
});

Deno.test("the observer forgets its oldest answers when they are too long together, and a failure at once", async () => {
  const taken = new TakenRequests(new ManualClock(), 25_000);
  const made: string[] = [];
  const post = (id: string, length: number) =>
    taken.once(id, () => {
      made.push(id);
      if (length < 0) return Promise.reject(new Error("The store is full"));
      return Promise.resolve([{ ...ONE_CHANGED, keys: ["x".repeat(length)] }].values());
    });
  for (const id of ["a", "b", "a", "b", "c", "b", "a"]) await post(id, 10_000);
  await post("d", -1).catch(() => post("d", 1));
  assertEquals(made, ["a", "b", "c", "a", "d", "d"]);
});
