// The routes that list, read and repair what is stored, and who may use them.

import { assert, assertEquals, assertFalse, assertMatch, assertThrows } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { observer } from "../../../src/observer/mod.ts";
import type { TroubleGroup } from "../../../src/observer/stored/documents.ts";
import { RequestFields } from "../../../src/observer/stored/query.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, type Message, Rejection } from "../../../mod.ts";
import {
  Collection,
  DurableActor,
  type DurableContext,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { client, TOKEN } from "./client.ts";

const OPEN = { token: TOKEN, control: true, data: true };
const SECRET = "s3cret";

interface Order {
  way?: string;
  pin?: string;
  tags?: Record<string, string>;
}
type Add = Message & { type: "add"; item: unknown };
type Keep = Message & { type: "keep"; name: string; text: string };
type Pass = Message & { type: "pass"; to: string };
type CartMessage = Add | Keep | Pass | Message & { type: "fail" };
const Orders = workflow<Order, unknown>("order");
const Carts = entity<CartMessage>("cart");

class Lines {
  items: unknown[] = [];
  added({ item }: { item: unknown }) {
    this.items.push(item);
  }
}
class Cart extends DurableActor<CartMessage, Lines> {
  rows = new Collection<string, unknown>(this, "rows");
  vault = new Collection<string, string>(this, "vault");
  add({ item }: Add, ctx: DurableContext<CartMessage>) {
    this.persist({ type: "added", item });
    this.rows.set("first", item);
    ctx.runLater(1e9, { type: "add", item });
  }
  keep({ name, text }: Keep) {
    this.vault.set("first", text);
    this.rows.set(name, text);
  }
  pass({ to }: Pass, ctx: DurableContext<CartMessage>) {
    ctx.tell(Carts, to, { type: "fail" });
  }
  fail() {
    throw new Error("The cart is broken");
  }
}

function host(entities: Entities, world: { isBroken: boolean }) {
  entities.host(Orders, async (input, { key, step, sleep, tag, show }) => {
    tag(input.tags ?? {});
    show(input);
    await step("reserve", () => input, { undo: () => {} });
    if (input.pin) await step("pin", () => input.pin);
    if (input.way === "holds" && world.isBroken) throw new Error(`No rate for order ${key}`);
    if (input.way === "breaks") throw new Error("A bug");
    if (input.way === "fails") return await step("charge", () => Promise.reject(new Error("The bank is away")));
    if (input.way === "sleeps") await sleep(1e9);
    return input;
  }, { queue: { limit: 1_000, group: (input) => input.pin ?? "" } });
  entities.host(Carts, () => new Cart(new Lines()));
}

/** Some fields of each row, as one text. */
function fieldsOf(rows: Record<string, unknown>[], ...names: string[]) {
  return rows.map((row) => names.map((name) => row[name]).join(" "));
}

async function shop(options: object = OPEN) {
  const clock = new ManualClock();
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
  const world = { isBroken: true };
  host(entities, world);
  const page = observer(system, { clock, token: TOKEN, ...options });
  const repairs: string[] = [];
  const following = (async () => {
    for await (const event of entities.events) {
      if (event.kind === "repaired") repairs.push(`${event.action} ${event.entity}/${event.key}`);
    }
  })();
  return {
    ...client(page, async (promise) => (await Promise.all([promise, clock.advance(10)]))[0]),
    ...{ clock, entities, world, repairs, page },
    async start(way: string, ...keys: string[]) {
      for (const key of keys) await entities.at(Orders, key).start({ way });
      await clock.advance(1_500);
    },
    async statusOf(key: string) {
      // A request's body is read in real time, so its repair may begin after the clock has moved.
      await clock.advance(10);
      return (await entities.at(Orders, key).status()).kind;
    },
    async [Symbol.asyncDispose]() {
      page[Symbol.dispose]();
      await entities.close();
      await following;
      await system.shutdown();
    },
  };
}

const keysOf = (count: number) => Array.from({ length: count }, (_, i) => `k${i}`);

Deno.test("keys.json lists the actors that keep failing", async () => {
  await using at = await shop();
  for (const key of ["ada", "bob"]) await at.entities.at(Carts, key).send({ type: "add", item: 1 });
  await at.entities.at(Carts, "ada").send({ type: "pass", to: "bob" });
  await at.clock.advance(5_000);
  assertEquals((await at.read("keys.json?kind=cart&troubled=true")).troubled, [{ key: "bob", status: "failing" }]);
});

Deno.test("the observer's own polling does not count as message throughput", async () => {
  await using at = await shop();
  for (const way of ["holds", "sleeps", "ends"]) await at.start(way, way);
  await at.entities.schedule(Orders, "yearly").set({ cron: "0 0 1 6 *", input: {} });
  await at.entities.at(Carts, "ada").send({ type: "add", item: 1 });
  const views = ["holds", "sleeps", "ends"].map((key) => `workflow.json?kind=order&key=${key}`);
  const poll = async () => {
    for (const route of [...views, "troubles.json", "queues.json", "schedules.json", "actor.json?kind=cart&key=ada"]) {
      assertEquals((await at.ask(route)).status, 200);
    }
    await at.clock.advance(3_000);
    return (await at.ask("state")).text.match(/"handledPerSecond":(?!0,)/g)?.length ?? 0;
  };
  await poll();
  assertEquals(await poll(), 0);
  await at.entities.at(Carts, "ada").send({ type: "add", item: 2 });
  assertEquals(await poll(), 2);
});

Deno.test("the observer's admin, control and data options each need a token, and must be booleans", async () => {
  await using system = new ActorSystem();
  for (const name of ["admin", "control", "data"]) {
    assertThrows(() => observer(system, { [name]: true }), TypeError, `${name} without a token`);
    assertThrows(() => observer(system, { token: TOKEN, [name]: "false" }), TypeError, "true or false");
  }
  assertThrows(() => observer(system, { ...OPEN, hide: "card" as never }), TypeError, "list of field names");
  assertThrows(() => observer(system, { ...OPEN, hidden: ["card"] } as never), TypeError, "use hide");
  assertThrows(() => observer(system, { ...OPEN, hide: ["payment.card"] }), TypeError, "no paths");
});

Deno.test("the observer refuses a repair without control, without the token, or from another site", async () => {
  const cancel = { action: "cancel", kind: "order", key: "1" };
  for (const options of [{}, { token: TOKEN, data: true }]) {
    await using closed = await shop(options);
    await closed.start("sleeps", "1");
    assertEquals([(await closed.post(cancel)).status, await closed.statusOf("1")], [403, "running"]);
  }
  await using open = await shop();
  await open.start("sleeps", "1");
  const cookie = (await open.ask("session.json")).headers.get("set-cookie")!.split(";")[0];
  const browser = { authorization: undefined, cookie };
  const refused = [
    [401, { authorization: undefined }],
    [401, { authorization: `Bearer ${TOKEN}x` }],
    [403, { ...browser, "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate", "sec-fetch-dest": "document" }],
    [403, { ...browser, "sec-fetch-site": "same-site" }],
    [403, { ...browser, origin: "http://localhost:3000" }],
    [403, { ...browser, origin: "null" }],
    [415, { ...browser, "content-type": "text/plain;application/json" }],
  ] as const;
  for (const [status, headers] of refused) {
    assertEquals((await open.post(cancel, headers)).status, status, `${Object.entries(headers)}`);
  }
  const inUrl = { method: "POST", body: JSON.stringify(cancel), headers: { authorization: undefined } };
  assertEquals((await open.ask(`repair.json?token=${TOKEN}`, inUrl)).status, 401);
  assertEquals((await open.ask("repair.json?action=cancel&kind=order&key=1")).status, 405);
  assertEquals([await open.statusOf("1"), open.repairs], ["running", []]);
  assertEquals((await open.post(cancel, { ...browser, origin: "http://localhost" })).status, 200);
  assertEquals([await open.statusOf("1"), open.repairs], ["undone", ["cancel order/1"]]);
});

Deno.test("no observer route leaks stored data that is disabled or hidden", async () => {
  const hide = ["Password", /^(pin|vault)$/g];
  for (
    const [options, isShown] of [
      [{}, false],
      [{ ...OPEN, data: false }, false],
      [{ ...OPEN, hide }, false],
      [OPEN, true],
    ] as const
  ) {
    await using one = await shop(options);
    const { entities } = one;
    const item = {
      plain: "visible",
      deep: [{ PASSWORD: { a: SECRET } }],
      pin: SECRET,
      headers: [["password", SECRET]],
      form: { value: SECRET, name: "password" },
    };
    const input = { ...item, tags: { password: SECRET } };
    await entities.at(Orders, "1").start(input);
    await entities.at(Orders, "2").start({ ...input, way: "sleeps" });
    await entities.at(Carts, "ada").send({ type: "add", item });
    await entities.at(Carts, "ada").send({ type: "keep", name: "password", text: SECRET });
    await entities.schedule(Orders, "daily").set({ cron: "0 0 * * *", input });
    await one.clock.advance(1_500);
    const [order, cart] = ["workflow.json?kind=order&key=1", "actor.json?kind=cart&key=ada"];
    const routes = [
      ...[order, cart, `${cart}&collection=vault`, "workflows.json?kind=order", "schedules.json"],
      ...["input", "result", "shown", "entry 0", "entry 1"].map((value) => `${order}&value=${value}`),
      ...["state", "event 1", 'row "first"', 'row "password"'].map((value) => `${cart}&value=${value}`),
      ...['["pin"]', '["deep",0,"PASSWORD","a"]', '["headers",0,1]', '["headers",0]&offset=1', '["form","value"]']
        .flatMap((path) => [
          `${order}&value=input&path=${path}`,
          `${cart}&value=state&path=["items",0,${path.slice(1)}`,
        ]),
    ];
    for (const route of routes) assertEquals((await one.ask(route)).text.includes(SECRET), isShown, route);
    for (const route of ["state", "troubles.json", ...isShown ? [] : ["queues.json"]]) {
      assertFalse((await one.ask(route)).text.includes(SECRET), route);
    }
    assertEquals((await one.ask(`count.json?kind=order&tag=password=${SECRET}`)).status, isShown ? 200 : 403);
    for (
      const list of ["keys.json", "workflows.json?kind=order", "count.json?kind=order", "schedules.json", order, cart]
    ) {
      assertEquals((await one.ask(list)).status, "token" in options ? 200 : 403);
    }
    assertEquals((await one.ask(order)).text.includes("visible"), "data" in options && options.data);
  }
});

Deno.test("the observer shows non-JSON values with their types, paginates them and redacts hidden fields", async () => {
  await using one = await shop({ ...OPEN, hide: ["password"] });
  const secret = { [SECRET]: new Date(0) };
  const item = {
    users: new Map<string, unknown>([["ada", [1n, undefined, Infinity]], ["password", secret]]),
    bytes: new Uint8Array([1, 255]),
    error: Object.assign(new RangeError("No"), { password: secret }),
  };
  await one.entities.at(Carts, "ada").send({ type: "add", item });
  await one.entities.at(Orders, "1").start(item as Order);
  await one.clock.advance(1_500);
  const [order, cart] = ["workflow.json?kind=order&key=1", "actor.json?kind=cart&key=ada"];
  const value = {
    users: [["ada", ["1", null, "Infinity"]], ["password", "[hidden]"]],
    bytes: "01ff",
    error: { name: "RangeError", message: "No", password: "[hidden]" },
  };
  const types = [
    "users Map",
    "users.0.1.0 bigint",
    "users.0.1.1 undefined",
    "users.0.1.2 number",
    "bytes Uint8Array",
    "error RangeError",
  ];
  const [{ input, result, entries }, { state, rows, events, pending }] = [await one.read(order), await one.read(cart)];
  for (const excerpt of [input, result, entries[0].result, rows[0].value]) {
    assertEquals(excerpt.value, value);
    assertEquals(
      excerpt.types.map(({ path, type }: { path: string[]; type: string }) => `${path.join(".")} ${type}`),
      types,
    );
  }
  assertEquals(
    [state.value.items[0], events[0].event.value.item, pending[0].message.value.item],
    [value, value, value],
  );
  for (const route of [order, cart]) assertFalse((await one.ask(route)).text.includes(SECRET));
  for (const route of [`${order}&value=input&path=[`, `${cart}&value=state&path=["items",0,`]) {
    assertEquals((await one.read(`${route}"users",0,1]&offset=2`)).value, ["Infinity"]);
    assertEquals((await one.ask(`${route}"users",1,1]`)).status, 403);
  }
});

Deno.test("workflows are listed in pages and counted, by status, tag and error", async () => {
  await using one = await shop();
  await one.start("ends", "a");
  await one.start("holds", "b");
  await one.start("fails", "c");
  await one.entities.at(Orders, "d").start({ way: "sleeps", tags: { to: "x=y" } });
  await one.clock.advance(10);
  const first = await one.read("workflows.json?kind=order&limit=3");
  const second = await one.read(`workflows.json?kind=order&limit=3&after=${first.next}`);
  assertEquals([first, second].map(({ workflows }) => fieldsOf(workflows, "key")), [["d", "c", "b"], ["a"]]);
  assertEquals(second.next, undefined);
  const filters = { "status=held&status=done": "b a", "isFailing=true": "c", "tag=to=x=y": "d", "error=BANK": "c" };
  for (const [filter, keys] of Object.entries(filters)) {
    const { workflows } = await one.read(`workflows.json?kind=order&${filter}`);
    assertEquals(fieldsOf(workflows, "key").join(" "), keys);
    assertEquals((await one.read(`count.json?kind=order&${filter}`)).count, workflows.length);
  }
});

Deno.test("an invalid observer request is refused with its reason, and changes nothing", async () => {
  await using one = await shop();
  await one.start("sleeps", "1");
  const reads = {
    "workflows.json": /400 .*kind.* is missing/,
    "workflows.json?kind=nothing": /404 .*hosts the kind/,
    "workflows.json?kind=cart": /400 .*kind of actor/,
    "workflows.json?kind=order&state=held": /400 .*no parameter .*state/,
    "workflows.json?kind=order&status=stuck": /400 .*stuck/,
    "workflows.json?kind=order&limit=0": /400 .*whole number from 1/,
    "workflows.json?kind=order&since=yesterday": /400 .*ISO date/,
    "count.json?kind=order&since=1798241604": /400 .*not seconds/,
    "count.json?kind=order&since=20261225": /400 .*not seconds/,
    "count.json?kind=order&until=2026-02-31": /400 .*ISO date/,
    "count.json?kind=order&tags=a": /400 .*use tag,/,
    "workflow.json?kind=order&key=2": /404 .*has not started/,
    "workflow.json?kind=order&key=1&value=input&path=x": /400 .*JSON list/,
    "actor.json?kind=order&key=1": /400 .*kind of workflow/,
  };
  for (const [route, expected] of Object.entries(reads)) {
    const { status, text } = await one.ask(route);
    assertMatch(`${status} ${text}`, expected);
  }
  const cancel = { action: "cancel", kind: "order" };
  const posts = [
    [[], /400 .*JSON object/],
    [{ ...cancel, action: "toString", key: "1" }, /400 .*no action/],
    [cancel, /400 .*key.* is missing/],
    [{ ...cancel, key: "1", filter: {}, count: 1 }, /400 .*no parameter .*key/],
    [{ ...cancel, filter: { staus: "held" }, count: 1 }, /400 .*no parameter .*staus/],
    [{ ...cancel, filter: { status: [] }, count: 1 }, /400 .*one or more/],
    [{ ...cancel, filter: null, count: 1 }, /400 .*JSON object/],
    [{ ...cancel, kind: "cart", key: "1", id: "x" }, /400 .*no action .*cancel.* for an actor/],
    [{ ...cancel, action: "resume", key: "1" }, /409 .*not paused/],
    [{ ...cancel, key: "2" }, /404 .*has not started, or was deleted/],
    [{ ...cancel, action: "retry", key: "2" }, /404 .*has not started/],
    [{ ...cancel, action: "fork", key: "2", to: "3" }, /404 .*has not started/],
    [{ ...cancel, filter: { error: "" }, count: 1 }, /400 .*would match any error/],
    [{ ...cancel, action: "skip", key: "1", step: "charge" }, /400 .*result.*isVoid/],
    [{ ...cancel, action: "skip", key: "1", step: "charge", isVoid: true }, /409 .*has not reached a step/],
    [{ ...cancel, action: "delete", key: "1" }, /409 /],
    [{ ...cancel, key: "1", reason: "x".repeat(3e6) }, /413 /],
  ] as const;
  for (const [body, expected] of posts) {
    const { status, text } = await one.post(body);
    assertMatch(`${status} ${text}`, expected);
  }
  assertEquals([await one.statusOf("1"), one.repairs], ["running", []]);
});

Deno.test("a workflow shows its steps and whole errors, and each repair works and emits one event", async () => {
  await using one = await shop();
  await one.entities.schedule(Orders, "daily").set({ cron: "0 0 * * *", input: {} });
  await one.start("fails", "1");
  await one.start("holds", "2");
  await one.start("sleeps", "3");
  const { entries, isFailing, input } = await one.read("workflow.json?kind=order&key=1");
  assertEquals([isFailing, input.value], [true, { way: "fails" }]);
  assertEquals(fieldsOf(entries, "name", "status"), ["reserve done", "charge failing"]);
  assertMatch(entries[1].failures[0].stack, /stored_test/);
  one.world.isBroken = false;
  const repairs = [
    { action: "skip", key: "1", step: "charge", result: { id: [7] } },
    { action: "retry", key: "2" },
    ...["pause", "resume", "terminate"].map((action) => ({ action, key: "3" })),
    { action: "fork", key: "3", to: "4" },
    { action: "delete", key: "3" },
    ...["pause", "resume", "trigger"].map((action) => ({ action, schedule: "daily" })),
  ];
  for (const repair of repairs) assertMatch((await one.post({ kind: "order", ...repair })).text, /"changed":1/);
  assertEquals(await one.entities.at(Orders, "1").result(), { id: [7] });
  assertEquals(await Promise.all(["2", "3", "4"].map(one.statusOf)), ["done", "none", "running"]);
  assertEquals(one.repairs, repairs.map((one) => `${one.action} order/${"key" in one ? one.key : "daily"}`));
  await one.clock.advance(1_500);
  assertEquals((await one.read("schedules.json")).schedules[0].last.outcome, "done");
  assertEquals((await one.read("queues.json")).queues[0].runningKeys, ["4"]);
});

Deno.test("a bulk repair by failure cause needs a confirmed count and reports progress", async () => {
  await using one = await shop();
  await one.start("holds", ...keysOf(20));
  await one.start("breaks", "other");
  const { groups, total } = await one.read("troubles.json");
  assertEquals([total, fieldsOf(groups, "count", "source")], [21, ["1 held", "20 held"]]);
  one.world.isBroken = false;
  const retry = { action: "retry", kind: "order", filter: { status: "held", cause: groups[1].cause } };
  for (const count of [undefined, 19]) {
    assertMatch((await one.post({ ...retry, count })).body.error, /20 workflows match/);
  }
  assertEquals(one.repairs, []);
  const { lines } = await one.post({ ...retry, count: 20 });
  assertEquals(fieldsOf(lines, "changed", "isOver"), ["0 false", "16 false", "20 true"]);
  assertEquals(one.repairs.toSorted(), keysOf(20).map((key) => `retry order/${key}`).sort());
  assertEquals((await one.read("troubles.json")).total, 1);
  const forks = await one.post({ action: "fork", kind: "order", filter: {}, count: 21, suffix: "b" });
  assertEquals([forks.body.changed, forks.body.failed, forks.body.errors[0].key], [20, 1, "other"]);
  await one.clock.advance(1_500);
  const again = await one.post({ action: "fork", kind: "order", filter: { status: "done" }, count: 40, suffix: "c" });
  assertEquals([again.body.changed, again.body.failed], [0, 40]);
});

Deno.test("a bulk skip counts as failed if the step name or isUndo does not match", async () => {
  await using one = await shop();
  await one.start("fails", "1", "2");
  const skip = { action: "skip", kind: "order", filter: { isFailing: true }, count: 2 };
  for (
    const [fields, failed] of [
      [{ step: "chrage", result: 1 }, 2],
      [{ step: "charge", isUndo: true }, 2],
      [{ step: "charge", isVoid: true }, 0],
    ] as const
  ) {
    assertEquals((await one.post({ ...skip, ...fields })).body.failed, failed);
  }
});

Deno.test("a bulk skip or retry leaves healthy steps alone, and a failed skip names the stuck step", async () => {
  await using one = await shop();
  const Payments = workflow<number, unknown>("payment");
  let tries = 0;
  one.entities.host(Payments, (failing, { step }) => {
    const pay = (n: number) => n === failing ? Promise.reject(new Error("Down")) : new Promise(() => tries++);
    return Promise.all([1, 2].map((n) => step("pay", () => pay(n))));
  });
  await one.entities.at(Payments, "0").start(0);
  await one.clock.advance(10);
  const all = { kind: "payment", filter: { status: "running" }, count: 3 };
  assertEquals([(await one.post({ ...all, action: "retry" })).body.unchanged, tries], [1, 2]);
  for (const n of [1, 2]) await one.entities.at(Payments, `${n}`).start(n);
  await one.clock.advance(10);
  const skip = { action: "skip", step: "pay", result: "manual" };
  const { changed, unchanged, errors } = (await one.post({ ...all, ...skip })).body;
  assertEquals([changed, unchanged, one.repairs], [1, 1, ["skip payment/1"]]);
  assertEquals(errors, [{ key: "2", error: 'Cannot skip "pay": the workflow is at "pay#2"' }]);
  assertMatch((await one.post({ ...skip, kind: "payment", key: "2", step: "py" })).body.error, /is at "pay#2"/);
});

Deno.test("a bulk cancel or terminate starts none of the waiting workflows", async () => {
  for (const action of ["cancel", "terminate"]) {
    await using one = await shop();
    const [Mails, Lists] = [workflow<number, void>("mail"), workflow<string, void>("list")];
    const done: string[] = [];
    one.entities.host(Mails, async (_, { key, step, sleep }) => {
      await step("send", () => void done.push(key));
      await sleep(1e9);
    }, { queue: { limit: 1, priority: (n) => n } });
    one.entities.host(Lists, async (way, { key, step, sleep, call }) => {
      if (way === "mail") return await call(Mails, `of ${key}`, 0);
      if (way === "child") return await sleep(1e9);
      await call(Lists, `child of ${key}`, "child").catch(async (error) => {
        if (error instanceof Rejection) await step("fall back", () => void done.push(key));
      });
    });
    const stop = async (kind: string) => {
      const stopping = one.post({ action, kind, filter: { status: "running" }, count: 20 });
      await one.clock.advance(1_500);
      assertEquals((await stopping).body.failed, 0);
      await one.clock.advance(1_500);
      assertEquals(await one.entities.count({ name: kind } as never, { status: "running" }), 0);
    };
    for (const [n, key] of keysOf(20).entries()) await one.entities.at(Mails, key).start(n % 3);
    await one.clock.advance(1_500);
    await stop("mail");
    assertEquals(done.splice(0).length, 1);
    for (const key of keysOf(6)) await one.entities.at(Lists, key).start("mail");
    await one.entities.at(Lists, "parent").start("parent");
    await one.clock.advance(1_500);
    await stop("list");
    assertEquals(done, ["of k0"]);
  }
});

Deno.test("all workflows that match a filter can be paused, resumed and cancelled", async () => {
  await using one = await shop();
  await one.start("sleeps", "1", "2");
  await one.start("holds", "other");
  for (const [action, isPaused] of [["pause", false], ["resume", true], ["cancel", false]]) {
    const { body } = await one.post({ action, kind: "order", filter: { status: "running", isPaused }, count: 2 });
    assertEquals(body.changed, 2, `${action}`);
  }
  assertEquals(await Promise.all(["1", "2", "other"].map(one.statusOf)), ["undone", "undone", "held"]);
});

Deno.test("the observer shows an unloaded actor's events, rows, timers and tells, and audits a drop", async () => {
  await using one = await shop();
  await one.entities.at(Carts, "ada").send({ type: "add", item: "egg" });
  await one.clock.advance(3_600_000);
  const { isLoaded, state, events, rows, pending } = await one.read("actor.json?kind=cart&key=ada");
  assertEquals([isLoaded, state.value, rows[0].value.value], [false, { items: ["egg"] }, "egg"]);
  assertEquals([fieldsOf(events, "seq", "type"), fieldsOf(pending, "source", "type")], [["1 added"], ["timer add"]]);
  const after = (key: string) => one.read(`actor.json?kind=cart&key=ada&collection=rows&after=${key}`);
  assertMatch((await after("1002")).error, /are strings, .* such as "1002"/);
  assertEquals([(await after('"1002"')).rows.length, (await after('"first"')).rows.length], [1, 0]);
  await one.entities.at(Carts, "ada").send({ type: "pass", to: "bob" });
  await one.clock.advance(10);
  const [{ id }] = (await one.read("actor.json?kind=cart&key=bob")).pending;
  assertEquals((await one.read(`actor.json?kind=cart&key=bob&value=pending ${id}`)).value, { type: "fail" });
  await one.post({ action: "drop", kind: "cart", key: "bob", id });
  await one.clock.advance(10);
  assertEquals(one.repairs, ["drop cart/bob"]);
});

Deno.test("many distinct errors do not crowd other problems out of troubles.json", async () => {
  await using one = await shop();
  await one.start("holds", ..."abcdefgh", "鍵".repeat(1_000));
  await one.start("fails", "last");
  const { groups } = await one.read("troubles.json");
  assertEquals(fieldsOf(groups, "count", "source"), [...Array(4).fill("1 held"), "5 held", "1 failing"]);
  assertEquals((await one.read(`workflow.json?kind=order&key=${"鍵".repeat(1_000)}`)).status, "held");
});

Deno.test("a bulk repair skips workflows that no longer match, and stops when its client disconnects", async () => {
  await using one = await shop();
  await one.start("holds", ...keysOf(100));
  const body = JSON.stringify({ action: "terminate", kind: "order", filter: { status: "held" }, count: 100 });
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" };
  const send = async () =>
    (await one.page(new Request("http://localhost/repair.json", { method: "POST", body, headers }))).body!;
  const reader = (await send()).getReader();
  await reader.read();
  await reader.read();
  await reader.cancel();
  await one.clock.advance(1_000);
  assert(one.repairs.length >= 16 && one.repairs.length <= 32, `${one.repairs.length}`);
  await one.entities.at(Orders, "late").start({ way: "breaks" });
  await one.clock.advance(10);
  const lines = await send();
  await one.entities.at(Orders, "late").cancel();
  await one.clock.advance(10);
  const last = JSON.parse((await new Response(lines).text()).trim().split("\n").at(-1)!);
  assertEquals([last.unchanged, await one.entities.count(Orders, { status: "held" })], [1, 0]);
  assertEquals((await one.entities.at(Orders, "late").status()).isTerminated, undefined);
});

Deno.test("the observer paginates a large value without losing items", async () => {
  await using one = await shop();
  const item = Array.from({ length: 3_000 }, (_, i) => `item ${i}`);
  await one.entities.at(Carts, "ada").send({ type: "add", item });
  const route = "actor.json?kind=cart&key=ada";
  let { state: { value, omitted } } = await one.read(route);
  const items = value.items[0];
  while (omitted.length > 0) {
    const { path, from } = omitted.at(-1);
    ({ value, omitted } = await one.read(`${route}&value=state&path=${JSON.stringify(path)}&offset=${from}`));
    items.push(...value);
  }
  // The last item of a part may be cut short itself.
  assertEquals([items.length, items.at(-1)], [item.length, item.at(-1)]);
});

Deno.test("a node that hosts nothing shows and repairs another's workflows, and lists unreachable nodes", async () => {
  const sim = new Simulation({ seed: 3 });
  const database = new MemoryStore({ forgets: false });
  const world = { isBroken: true };
  const start = (name: string, options: object) =>
    sim.start(name, async (process) => {
      const system = new ActorSystem({ ...process, onUnobservedFailure: () => {} });
      const node = new ClusterNode(name, process.addr, process);
      await node.join(["a:7000"]);
      const entities = await Entities.open(system, { store: process.reach(database), node });
      if (name === "b") {
        host(entities, world);
        entities.project("search", Carts, Lines, (events) => {
          if (events.some(({ event }) => "item" in event && event.item === "poison")) {
            throw new Error("The index is full");
          }
        });
      }
      return { entities, page: observer(system, { cluster: node, clock: process.clock, ...options }) };
    });
  const a = await start("a", OPEN);
  const { entities } = await start("b", {});
  await start("c", { share: false });
  await sim.advance(2_000);
  await sim.run(entities.at(Orders, "1").start({ way: "holds" }));
  await sim.run(entities.at(Carts, "ada").send({ type: "add", item: "poison" }));
  await sim.run(entities.at(Carts, "ada").send({ type: "pass", to: "bob" }));
  await sim.advance(2_000);
  const { read, post } = client(a.page, (promise) => sim.run(promise));
  const { groups, gaps } = await read("troubles.json");
  assertEquals(groups.map(({ source, some }: TroubleGroup) => `${source} ${some[0]!.key}`), [
    "held 1",
    "projection ada",
    "tell bob",
  ]);
  assertMatch(gaps.join(), /^c has no observer/);
  assertEquals((await read("projections.json")).projections[0].stuck[0].key, "ada");
  assertEquals((await read("actor.json?kind=cart&key=ada")).state.value.items, ["poison"]);
  assertEquals((await read("keys.json?prefix=ad")).keys, [{ kind: "cart", key: "ada" }]);
  world.isBroken = false;
  for (const { source, kind, some: [first] } of groups) {
    assertEquals((await post({ action: source === "held" ? "retry" : "drop", kind, ...first })).status, 200);
  }
  await sim.advance(2_000);
  assertEquals((await read("troubles.json")).total, 0);

  await sim.run(entities.at(Orders, "2").start({ way: "breaks" }));
  await sim.advance(2_000);
  sim.crash("b");
  await sim.advance(30_000);
  assertMatch((await read("troubles.json")).gaps.join(), /workflows of order are not listed/, "c may host them");
  sim.crash("c");
  await sim.advance(30_000);
  assertEquals(fieldsOf((await read("troubles.json")).groups, "source", "kind", "count"), ["unhosted order 1"]);
});

Deno.test("troubles.json lists the unfinished workflows of a kind that is no longer hosted", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const store = new MemoryStore();
  const before = await Entities.open(system, { store });
  host(before, { isBroken: false });
  for (const key of keysOf(8)) await before.at(Orders, key).start(key === "k0" ? {} : { way: "sleeps" });
  await clock.advance(1_500);
  await before.close();
  await using entities = await Entities.open(system, { store });
  using page = observer(system, { clock, token: TOKEN });
  const { read } = client(page, (promise) => promise);
  const { total, groups, gaps } = await read("troubles.json");
  assertEquals([total, fieldsOf(groups, "source", "kind", "count"), gaps], [7, ["unhosted order 7"], []]);
  host(entities, { isBroken: false });
  await clock.advance(5_000);
  assertEquals((await read("troubles.json")).total, 0);
});

Deno.test("a cancel by tag includes queued workflows, or reports how many have no tags yet", async () => {
  await using one = await shop();
  const mailed: string[] = [];
  const options = { early: { tags: (to: string) => ({ to }) }, late: {} };
  for (const [name, own] of Object.entries(options)) {
    const kind = workflow<string>(name);
    one.entities.host(kind, async (to, { tag, sleep, step }) => {
      tag({ to });
      await sleep(60_000);
      await step("mail", () => void mailed.push(name));
    }, { queue: { limit: 2 }, ...own });
    for (const key of keysOf(5)) await one.entities.at(kind, key).start("ada");
  }
  await one.clock.advance(100);
  const counts = [
    await one.read("count.json?kind=early&tag=to=ada"),
    await one.read("count.json?kind=late&tag=to=ada"),
  ];
  assertEquals(counts.map(({ count, untagged }) => [count, untagged]), [[5, undefined], [2, 3]]);
  assertEquals((await one.read("count.json?kind=late&tag=to=ada&status=held")).untagged, undefined);
  const cancel = { action: "cancel", filter: { tag: "to=ada" } };
  assertMatch((await one.post({ ...cancel, kind: "late" })).body.error, /3 running workflows have no tags yet/);
  assertEquals((await one.post({ ...cancel, kind: "late", count: 2 })).body.untagged, 3);
  assertEquals((await one.post({ ...cancel, kind: "early", count: 5 })).body.changed, 5);
  await one.clock.advance(200_000);
  assertEquals(mailed, ["late", "late", "late"]);
});

Deno.test("a workflow is found and repaired by the error of each of its failing steps", async () => {
  await using one = await shop();
  const Pairs = workflow<void, unknown>("pair");
  const down = new Set(["bank", "post", "mail"]);
  one.entities.host(
    Pairs,
    (_, { step }) =>
      Promise.all(
        ["bank", "post", "mail"].map((name) =>
          step(name, () => down.has(name) ? Promise.reject(new Error(`The ${name} is down`)) : 1, {
            backoff: () => 1e6,
          })
        ),
      ),
  );
  await one.entities.at(Pairs, "1").start();
  await one.clock.advance(100);
  const counts = () =>
    Array.fromAsync(["bank", "post", "mail"], async (name) => {
      return (await one.read(`count.json?kind=pair&error=${name}`)).count;
    });
  assertEquals(await counts(), [1, 1, 1]);
  const { total, groups, at } = await one.read("troubles.json");
  assertEquals([total, typeof at], [1, "number"]);
  assertEquals(fieldsOf(groups, "name", "error"), [...down].sort().map((name) => `${name} The ${name} is down`));
  const skip = { action: "skip", kind: "pair", filter: { error: "bank" }, count: 1, step: "bank", result: 1 };
  assertEquals((await one.post(skip)).body.changed, 1);
  assertEquals(await counts(), [0, 1, 1]);
});

Deno.test("time filters accept spaces, a carriage return and any letter case", () => {
  const now = Date.parse("2026-12-25T12:00Z");
  const timeOf = (since: string) => new RequestFields(new URLSearchParams({ since }), ["since"]).time("since", now);
  const tenOClock = [" 2h\r", "2 H", "120  m", "120 MIN", "7200S", `${now - 7_200_000}\r\n`, "2026-12-25t10:00z "];
  tenOClock.push(" 2026-12-25  10:00", "2026-12-25 T 11:00 +01:00\r", "2026-12-25 10:00 utc", "2026-12-25 10:00 am");
  for (const text of tenOClock) assertEquals(timeOf(text), now - 7_200_000, text);
  assertEquals(timeOf("2026-12-25\r"), now - 12 * 3_600_000);
  for (const text of ["6M", " ", "2 constructor", "1 2h"]) assertThrows(() => timeOf(text), Error, "must be an age");
});

Deno.test("filters match exactly, and an empty result hints at a stray space or a reversed time range", async () => {
  await using one = await shop();
  await one.entities.at(Orders, "1").start({ way: "breaks", tags: { customer: "ada", note: "kept " } });
  await one.clock.advance(1_500);
  const reads = {
    "workflows.json?kind=order&tag=customer=ada%20": /"workflows":\[\].*tag value .*ada .* ends with white space/,
    "workflows.json?kind=order&tag=%20customer=ada": /tag name .* begins with white space/,
    "count.json?kind=order&error=a%20bug%0D": /"count":0.*error text .* ends with/,
    "count.json?kind=order&since=1h&until=2h": /"count":0.*ends before it begins/,
    "keys.json?kind=order&prefix=1%20": /prefix .* ends with/,
    "keys.json?prefix=%201": /prefix .* begins with/,
    "keys.json?prefix=Order/1": /"keys":\[\].*case-sensitive/,
    "schedules.json?prefix=a%20": /prefix .* ends with/,
    "workflow.json?kind=order&key=1%20": /has not started.* key .* ends with/,
    "workflow.json?kind=order%20&key=1": /kind .* ends with/,
    "actor.json?kind=cart&key=1%20": /key .* ends with/,
  };
  for (const [route, expected] of Object.entries(reads)) assertMatch((await one.ask(route)).text, expected);
  for (const [filter, count] of [["tag=note=kept%20", 1], ["tag=customer=bob", 0]]) {
    const found = await one.read(`count.json?kind=order&${filter}`);
    assertEquals([found.count, found.hint], [count, undefined]);
  }
  const cancel = { action: "cancel", kind: "order", filter: { tag: "customer=ada " } };
  assertMatch((await one.post(cancel)).text, /0 workflows match.* ends with/);
  assertMatch((await one.post({ ...cancel, count: 1 })).text, /"total":0,"changed":0.* ends with/);
  assertEquals(await one.statusOf("1"), "held");
});
