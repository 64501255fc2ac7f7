// What the option `admin` allows: starts, messages and backfills.

import { assertEquals, assertMatch } from "@std/assert";
import { observer } from "../../../../src/observer/mod.ts";
import { ActorSystem, type Message, Rejection } from "../../../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { client, TOKEN } from "../client.ts";

type Paid = Message & { type: "paid"; by?: unknown };
const Orders = workflow<unknown, unknown, Paid>("order");
const Reports = workflow<undefined, void>("report");

class Account extends DurableMethodActor<{ cents: number; note?: unknown }> {
  add({ cents }: { cents: number }) {
    if (cents < 0) throw new Rejection("An amount must be positive");
    return this.state.cents += cents;
  }
  note({ note }: { note: unknown }) {
    this.state.note = note;
  }
  read() {
    return this.state;
  }
  fail() {
    throw new Error("The account is broken");
  }
  async hang() {
    await new Promise(() => {});
  }
}
const Accounts = entity<Account>("account");

async function shop(options: object = { admin: true }) {
  const clock = new ManualClock();
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const commits = { stall: undefined as Promise<void> | undefined };
  const store = interceptedStore(new MemoryStore({ forgets: false }), {
    commit: (commit) => commits.stall?.then(commit) ?? commit(),
  });
  const entities = await Entities.open(system, { store });
  entities.host(Orders, async (input, { receive }) => [input, (await receive("paid")).by], { strict: true });
  entities.host(Reports, async () => {}, { strict: true });
  entities.host(Accounts, () => new Account({ cents: 0 }));
  const page = observer(system, { clock, token: TOKEN, ...options });
  const record: unknown[] = [];
  const following = (async () => {
    for await (const event of entities.events) {
      if (event.kind === "repaired") record.push([`${event.action} ${event.entity}/${event.key}`, event.details]);
    }
  })();
  return {
    ...client(page, async (promise) => (await Promise.all([promise, clock.advance(10)]))[0]),
    ...{ clock, commits, entities, record },
    async [Symbol.asyncDispose]() {
      page[Symbol.dispose]();
      await Promise.all([entities.close(), clock.advance(100_000)]);
      await following;
      await system.shutdown();
    },
  };
}

const START = { action: "start", kind: "order", key: "1" };
const PAY = { action: "send", kind: "order", key: "1", message: { type: "paid" } };
const ADD = { action: "send", kind: "account", key: "ada", message: { type: "add", cents: 5 } };
const BACKFILL = { action: "backfill", kind: "report", schedule: "daily", from: "1970-01-01", to: "1970-01-03" };

Deno.test("the observer refuses start, send, backfill and export without the admin option", async () => {
  for (const options of [{}, { control: true, data: true }]) {
    await using one = await shop(options);
    await one.entities.schedule(Reports, "daily").set({ cron: "0 0 * * *", input: undefined });
    const answers = [await one.ask("export.jsonl")];
    for (const body of [START, PAY, ADD, BACKFILL]) answers.push(await one.post(body));
    for (const { status, body } of answers) assertMatch(`${status} ${body.error}`, /^403 .*admin: true/);
    assertEquals((await one.post({ ...START, action: ["start"] })).status, "control" in options ? 400 : 403);
    assertEquals([await one.entities.count(Orders), await one.entities.count(Reports), one.record], [0, 0, []]);
  }
});

Deno.test("the observer's admin option implies control and data unless they are false", async () => {
  for (const isOn of [undefined, false]) {
    await using one = await shop({ admin: true, control: isOn, data: isOn });
    const { admin, control, data } = await one.read("kinds.json");
    assertEquals([admin, control, data], [true, isOn ?? true, isOn ?? true]);
    assertEquals((await one.post(START)).status, 200);
    assertEquals((await one.post({ ...START, action: "pause" })).status, isOn === false ? 403 : 200);
  }
});

Deno.test("an admin starts a workflow once and sends it a message, and both are audited without their data", async () => {
  await using one = await shop();
  assertEquals((await one.post(PAY)).status, 404);
  const start = { ...START, input: { total: 7 }, idempotencyKey: "a" };
  assertEquals([(await one.post(start)).body.changed, (await one.post(start)).body.changed], [1, 1]);
  const again = await one.post(START);
  assertMatch(`${again.status} ${again.body.error}`, /^409 .*already exists/);
  assertEquals((await one.post({ ...PAY, message: { type: "paid", by: "card" } })).status, 200);
  assertEquals(await one.entities.at(Orders, "1").result(), [{ total: 7 }, "card"]);
  assertEquals((await one.post(PAY)).status, 409);
  const started = ["start order/1", { idempotencyKey: "a" }];
  assertEquals(one.record, [started, started, ["send order/1", { type: "paid" }]]);
});

Deno.test("an actor handles a message once for each idempotency key, and its reply or error comes back", async () => {
  await using one = await shop();
  const replies = [];
  for (const idempotencyKey of ["a", "a", "b"]) replies.push((await one.post({ ...ADD, idempotencyKey })).body.reply);
  assertEquals(replies.map(({ value }) => value), [5, 5, 10]);
  for (
    const [message, expected] of [
      [{ type: "add", cents: -1 }, /^409 .*must be positive/],
      [{ type: "fail" }, /^500 .*The account is broken/],
      [{ type: "unknown" }, /^400 .*"unknown"/],
      [{ type: "constructor" }, /^400 /],
    ] as const
  ) {
    const { status, body } = await one.post({ ...ADD, message });
    assertMatch(`${status} ${body.error}`, expected);
    assertEquals(body.isCertain, status === 500 || undefined);
  }
  assertEquals(one.record.length, 3);
  assertEquals((await one.post({ ...ADD, action: "start", message: undefined })).status, 400);
});

Deno.test("an admin's message with an unknown outcome is reported as such and audited", async () => {
  await using one = await shop();
  const answer = one.post({ ...ADD, message: { type: "hang" } });
  let isAnswered = false;
  answer.then(() => isAnswered = true);
  while (!isAnswered) await one.clock.advance(1_000);
  assertMatch((await answer).body.error, /may still take effect.*idempotencyKey/);
  assertEquals(one.record, [["send account/ada", { type: "hang", outcome: "unknown" }]]);
});

Deno.test("an admin's start or backfill with an unknown outcome is audited", async () => {
  await using one = await shop();
  await one.clock.advance(10 * 86_400_000);
  await one.entities.schedule(Reports, "daily").set({ cron: "0 0 * * *", input: undefined });
  const stall = Promise.withResolvers<void>();
  one.commits.stall = stall.promise;
  for (const body of [START, BACKFILL]) {
    const answer = one.post(body);
    let isAnswered = false;
    answer.then(() => isAnswered = true);
    while (!isAnswered) await one.clock.advance(1_000);
    assertMatch((await answer).body.error, /may still take effect/);
  }
  stall.resolve();
  const range = { from: "1970-01-01T00:00:00.000Z", to: "1970-01-03T23:59:59.999Z" };
  assertEquals(one.record, [
    ["start order/1", { outcome: "unknown" }],
    ["backfill report/daily", { schedule: "daily", ...range, outcome: "unknown" }],
  ]);
});

Deno.test("the observer withholds replies and exports when data is off or any field is hidden", async () => {
  for (const options of [{ data: false }, { hide: ["cents"] }]) {
    await using one = await shop({ admin: true, ...options });
    const { status, body } = await one.post(ADD);
    assertEquals([status, body.reply, (await one.ask("export.jsonl")).status], [200, undefined, 403]);
  }
});

Deno.test("admin input is treated as plain data, never as type tags or workflow commands", async () => {
  await using one = await shop();
  const typed = [{ $Date: 0 }, { $Map: [] }, { $Error: { message: "x" } }, '${"$Date":0}', { $$: 1, toJSON: 2 }];
  await one.post({ ...START, input: typed });
  for (const type of ["terminate", "cancel"]) await one.post({ ...PAY, message: { type } });
  await one.post({ ...PAY, message: { type: "paid", by: typed } });
  assertEquals(await one.entities.at(Orders, "1").result(), [typed, typed]);
  await one.post({ ...ADD, message: { type: "note", note: typed } });
  assertEquals(await one.entities.at(Accounts, "ada").send({ type: "read" }), { cents: 0, note: typed });
});

Deno.test("the observer answers 400 for admin input that would be altered or has a wrong field", async () => {
  await using one = await shop();
  const deep = `${"[".repeat(100)}${"]".repeat(100)}`;
  for (
    const [fields, expected] of [
      ['"action":"start","input":{"id":12345678901234567890}', /"input.id".*too large/],
      ['"action":"start","input":[1e999]', /too large/],
      ['"action":"start","input":{"__proto__":{}}', /__proto__/],
      [`"action":"start","input":${deep}`, /nested/],
      [`"action":"start","input":"${"x".repeat(1_500_000)}"`, /the limit is/],
      ['"action":"start","inpt":1', /"inpt"/],
      ['"action":"send","message":{"type":"paid","by":{"__proto__":1}}', /"message.by"/],
      ['"action":"send","message":"paid"', /"type"/],
      ['"action":"send"', /"type"/],
    ] as const
  ) {
    const { status, body } = await one.ask("repair.json", {
      method: "POST",
      body: `{"kind":"order","key":"1",${fields}}`,
    });
    assertEquals(status, 400, fields.slice(0, 80));
    assertMatch(body.error, expected);
  }
  assertEquals([await one.entities.count(Orders), one.record], [0, []]);
});

Deno.test("an admin's start is refused if its input would put the workflow on hold, and the key stays free", async () => {
  await using one = await shop();
  one.entities.host(workflow<string, void>("tagged"), async () => {}, { strict: true, tags: (name) => ({ name }) });
  const start = async (input: unknown) => (await one.post({ ...START, kind: "tagged", input })).status;
  assertEquals([await start(17), await start("ada")], [409, 200]);
});

Deno.test("a backfill runs the scheduled times of a range, and refuses a range without any", async () => {
  await using one = await shop();
  assertEquals((await one.post(BACKFILL)).status, 409);
  await one.clock.advance(10 * 86_400_000);
  await one.entities.schedule(Reports, "daily").set({ cron: "0 0 * * *", input: undefined });
  const { keys, error } = (await one.post(BACKFILL)).body;
  assertEquals(error, undefined);
  await one.clock.advance(5_000);
  const done = await Array.fromAsync(one.entities.list(Reports, { status: "done" }));
  assertEquals([keys.length, done.map(({ key }) => key).sort()], [3, keys]);
  const range = { from: "1970-01-01T00:00:00.000Z", to: "1970-01-03T23:59:59.999Z" };
  assertEquals(one.record, [["backfill report/daily", { schedule: "daily", ...range, runs: 3 }]]);
  assertEquals((await one.post({ ...BACKFILL, from: "1970-01-02 10:00", to: "1970-01-02 11:00" })).status, 409);
  for (const from of [undefined, "soon", "1970-02-01"]) {
    assertEquals((await one.post({ ...BACKFILL, from })).status, 400);
  }
});

Deno.test("the observer shows which messages a workflow awaits, and redacts hidden match fields", async () => {
  for (const [hide, pin] of [[[], 7], [["pin"], "[hidden]"]] as const) {
    await using one = await shop({ admin: true, hide });
    const Reviews = workflow<void, unknown, { type: "yes" | "no"; pin: number }>("review");
    one.entities.host(Reviews, (_, { receive }) => receive(["yes", "no"], { match: { pin: 7 } }), { strict: true });
    await one.entities.at(Reviews, "1").start();
    await one.post(START);
    const entryOf = async (kind: string) => (await one.read(`workflow.json?kind=${kind}&key=1`)).entries[0];
    const [review, order] = [await entryOf("review"), await entryOf("order")];
    assertEquals([review.types, review.match.value], [["yes", "no"], { pin }]);
    assertEquals([order.types, order.match], [["paid"], undefined]);
    assertEquals("outlook" in (await one.entities.at(Reviews, "1").history())!.entries[0]!, false);
  }
});

Deno.test("the observer shows each failing step's next attempt, for short and long backoffs", async () => {
  await using one = await shop();
  const Jobs = workflow<number[], unknown>("job");
  const attempts: Record<string, number[]> = {};
  one.entities.host(Jobs, (backoffs, { step }) =>
    Promise.all(backoffs.map((ms) =>
      step(`after ${ms}`, ({ signal }) => {
        if ((attempts[ms] ??= []).push(one.clock.now()) === 1) throw new Error("The bank is away");
        return new Promise((resolve) => signal.addEventListener("abort", resolve));
      }, { backoff: () => ms, timeout: 1e9 })
    )), { strict: true });
  await one.entities.at(Jobs, "short").start([5_000, 9_000]);
  await one.entities.at(Jobs, "long").start([3_600_000, 7_200_000]);
  const nextOf = async (key: string): Promise<unknown[]> => {
    const { entries } = await one.read(`workflow.json?kind=job&key=${key}`);
    return entries.map(({ nextAttempt }: { nextAttempt: unknown }) => nextAttempt);
  };
  await one.clock.advance(1_000);
  const short = await nextOf("short");
  // By now the other workflow has been unloaded.
  await one.clock.advance(1_000_000);
  const long = await nextOf("long");
  await one.clock.advance(7_200_000);
  assertEquals([...short, ...long], [5_000, 9_000, 3_600_000, 7_200_000].map((ms) => attempts[ms]![1]));
  assertEquals(await nextOf("short"), ["running", "running"]);
});
