import { assert, assertEquals, assertLess, assertStringIncludes, assertThrows } from "@std/assert";
import { Entities } from "../../../src/durable/mod.ts";
import type { GatewayTools, GatewayUser, StandardSchema } from "../../../src/web/mod.ts";
import { AuditedStore } from "../../support/audited.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { FaultyStore } from "../durable/faulty_store.ts";
import { Spy, Tables } from "../durable/presence/tables.ts";
import { Tallies } from "./kinds.ts";
import { Replicas } from "./replicas.ts";
import { collect, openGateway, type Page, Site } from "./site.ts";

const anything: StandardSchema = { "~standard": { validate: (value) => ({ value }) } };
const allow = () => true;
const presence = ({ id }: GatewayUser) => id === "watcher" ? undefined : id;
let slowCheck: Promise<void> | undefined;
const kinds = ({ expose, accept }: GatewayTools<GatewayUser>) => ({
  table: expose(Tables, {
    ...{ allow, presence, send: { lastList: accept() }, setPresence: accept(anything) },
    onPresence: "present",
  }),
  slow: expose(Tables, { allow, presence: async (user) => (await slowCheck, presence(user)), onPresence: "present" }),
  guest: expose(Tables, { allow, presence: ({ id }) => `guest ${id}`, onPresence: "present" }),
  untold: expose(Tables, { allow, presence }),
});

function enter(page: Page, name = "table"): Page {
  collect(page.at(name, "t").presence());
  return page;
}

/** The list that the actor has when it handles the call. */
function lastList(page: Page, key = "t"): Promise<unknown> {
  return page.at("table", key).send({ type: "lastList" });
}

function test(
  name: string,
  body: (_: { site: Site; spy: Spy; join(user: string, name?: string): Promise<Page> }) => Promise<void>,
) {
  Deno.test(name, async () => {
    await using site = new Site();
    const spy = new Spy();
    await site.start("a", { kinds }, spy.host);
    const join = async (user: string, name?: string) => {
      const page = enter(site.page(user), name);
      await site.clock.advance(500);
      return page;
    };
    await body({ site, spy, join });
  });
}

test("onPresence is called immediately for a new tab, and within 5 s for a closed one", async ({ site, spy, join }) => {
  for (const page of [await join("ada"), await join("bob", "guest"), await join("ada")]) {
    page.close();
    await site.clock.advance(5_000);
  }
  assertEquals(spy.lists, ["ada", "ada,guest bob", "ada,guest bob,ada", "guest bob,ada", "ada", ""]);
});

test("onPresence is not called for setPresence(), reloads, lost sockets, second readers or watchers", async ({ site, spy, join }) => {
  const [ada, bob] = [await join("ada"), await join("bob")];
  await site.run(bob.at("table", "t").setPresence("ada"));
  enter(bob);
  ada.close();
  await site.clock.advance(4_000);
  await join("ada");
  bob.wires.at(-1)!.cut();
  await join("watcher");
  await join("eve", "untold");
  await site.clock.advance(60_000);
  assertEquals(spy.lists, ["ada", "ada,bob"]);
});

test("pages of a closing gateway get a longer grace period before they leave the presence list", async ({ site, spy, join }) => {
  await join("ada");
  await site.run(site.api.close());
  await site.clock.advance(9_000);
  await using _ = site.api = openGateway(site.entities, { kinds });
  await site.clock.advance(30_000);
  assertEquals(spy.lists, ["ada"]);
  await site.run(site.api.close());
  await site.clock.advance(15_500);
  assertEquals(spy.lists, ["ada", ""]);
});

test("1,000 users who join within a second cause at most 20 onPresence calls, and more mark the list incomplete", async ({ site, spy }) => {
  const wires = await Promise.all(Array.from({ length: 1_002 }, (_, n) => site.socket(`${n}`)));
  // Older clients name no tab, and the same name does not make two users one.
  const frames = [undefined, "same"].map((tab) => ({ op: "presence", n: 1, kind: "table", key: "t", tab }));
  for (const [n, wire] of wires.entries()) {
    wire.stall();
    wire.write(frames[n % 2]);
    if (n % 10 === 0 || n >= 999) await site.clock.advance(n < 999 ? 10 : 500);
  }
  assertLess(spy.lists.length, 20);
  assertEquals([spy.lists.at(-2)!.split(",").length, spy.lists.at(-1)], [1_000, "more than 1000"]);
});

test("a burst of joining pages reaches onPresence in few batches, before their calls", async ({ site, spy }) => {
  const calls = [];
  for (let n = 0; n < 100; n++) {
    calls.push(lastList(enter(site.page(`${n}`))).then((list) => `${list}`.split(",").includes(`${n}`)));
    await site.clock.advance(4);
  }
  assertEquals(await site.run(Promise.all(calls)), Array(100).fill(true));
  assertLess(spy.lists.length, 7);
});

test("a call waits for the slow authorization of its page's presence, under any exposed name", async ({ site }) => {
  slowCheck = new Promise((resolve) => site.clock.schedule(3_000, resolve));
  assertEquals(await site.run(lastList(enter(site.page("ada"), "slow"))), "ada");
});

test("if the socket drops before presence opens, a call is handled only after both are resent", async ({ site, spy }) => {
  slowCheck = new Promise((resolve) => site.clock.schedule(3_000, resolve));
  const page = enter(site.page("ada"), "slow");
  const call = lastList(page);
  await site.clock.advance(100);
  page.wires[0]!.cut();
  await site.clock.advance(100);
  assertEquals(spy.calls, 0);
  assertEquals(await site.run(call), "ada");
});

test("onPresence sees a page before its call, even if the page closes right after calling", async ({ site, spy, join }) => {
  await join("ada");
  enter(site.page("bob"));
  await site.clock.advance(10);
  const eve = enter(site.page("eve"));
  const call = lastList(eve);
  await site.clock.advance(10);
  eve.close();
  await site.error(call);
  await site.clock.advance(500);
  assertEquals([spy.lists.at(-1), spy.calls], ["ada,bob,eve", 1]);
});

test("a call does not wait for onPresence if its page has not joined, is already known, or calls another actor", async ({ site, join }) => {
  const ada = await join("ada");
  const atOnce = async (call: Promise<unknown>) => (await site.clock.advance(25), Promise.race([call, "waits"]));
  assertEquals([await atOnce(lastList(ada)), await atOnce(lastList(enter(site.page("bob"))))], ["ada", "ada,bob"]);
  // This arrival falls into the pause after the last notice.
  const eve = enter(site.page("eve"));
  const waiting = lastList(eve);
  const others = [site.page("joe"), enter(site.page("watcher")), enter(site.page("tim"), "untold"), ada];
  const calls = [...others.map((page) => lastList(page)), lastList(eve, "other")];
  assertEquals(await atOnce(Promise.all(calls)), Array(5).fill("ada,bob"));
  assertEquals(await site.run(waiting), "ada,bob,eve");
});

Deno.test("an onPresence handler that keeps failing delays no call, even during its backoff", async () => {
  using _log = recordLog();
  await using site = new Site();
  const spy = new Spy();
  await site.start("a", { kinds }, spy.host);
  spy.act = () => JSON.parse("");
  enter(site.page("ada"));
  await site.clock.advance(20_000);
  const page = enter(site.page("bob"));
  const call = lastList(page);
  await site.clock.advance(300);
  assertEquals([await Promise.race([call, "waits"]), page.retries], ["ada,bob", []]);
});

Deno.test("a call waits while the store rejects the commit of the presence list or of onPresence", async () => {
  using _log = recordLog();
  for (const refused of [1, 2]) {
    const [store, spy] = [new FaultyStore(new AuditedStore()), new Spy()];
    await using site = new Site(1_000, store);
    await site.start("a", { kinds }, spy.host);
    await site.run(lastList(site.page("bob")));
    let commits = 0;
    store.fault = () => ++commits === refused ? "refused" : undefined;
    const page = enter(site.page("ada"));
    assertEquals([await site.run(lastList(page)), spy.lists.length], ["ada", refused]);
    assertEquals(page.retries, ["The actor could not be told yet that this page is present"]);
  }
});

Deno.test("a page whose presence expired during a partition is present again before its next call", async () => {
  using _log = recordLog();
  const [replicas, spy] = [new Replicas(), new Spy()];
  const { sim } = replicas;
  await replicas.start("owner", spy.host, { kinds });
  await replicas.start("front", () => {}, { kinds });
  const page = enter(await replicas.page("ada", () => "front"));
  await sim.run(lastList(page));
  const fault = sim.partition(["front"], ["owner"]);
  await sim.until(() => spy.lists.at(-1) === "");
  const call = lastList(page);
  fault.heal();
  assertEquals(await sim.run(call), "ada");
});

test("a page leaves on pagehide and returns on pageshow, and its listeners end with the client", async ({ site, spy, join }) => {
  const page = await join("ada");
  const fire = (type: string) => page.window.dispatchEvent(new Event(type));
  fire("pageshow");
  fire("pagehide");
  await site.clock.advance(4_900);
  assertEquals([spy.lists, page.wires.length], [["ada", ""], 1]);
  fire("pageshow");
  assertEquals([page.wires.length, await site.run(lastList(page))], [2, "ada"]);
  page.close();
  fire("pagehide");
  await site.clock.settle();
  assertEquals(page.statuses.at(-1), "disconnected");
});

for (const types of [["pagehide", "visibilitychange"], ["visibilitychange", "pagehide"]]) {
  test(`a page stays connected through ${types[0]}, and leaves after ${types[1]}`, async ({ site, spy, join }) => {
    const page = await join("ada");
    const { document } = Object.assign(page.window, { document: { hidden: false } });
    const lists = [];
    for (const type of types) {
      document.hidden ||= type === "visibilitychange";
      page.window.dispatchEvent(new Event(type));
      await site.clock.advance(4_900);
      lists.push(spy.lists.at(-1));
    }
    assertEquals(lists, ["ada", ""]);
  });
}

Deno.test("presence neither drops nor duplicates users through kills and a rolling deployment, until all gateways are lost", async () => {
  const [replicas, spy] = [new Replicas(), new Spy()];
  const { sim } = replicas;
  let at = "a";
  await replicas.start(at, spy.host, { kinds });
  const pages = [enter(await replicas.page("ada", () => at)), enter(await replicas.page("bob", () => at))];
  await sim.until(() => spy.news().includes("ada,bob"));
  const kill = (id: string) => (sim.crash(id), pages.forEach(({ wires }) => wires.at(-1)!.cut()));
  for (const [next, end] of [["b", kill], ["c", (id: string) => replicas.shutDown(id)], ["d", kill]] as const) {
    await replicas.start(next, spy.host, { kinds });
    await sim.advance(20_000);
    const last = at;
    at = next;
    await end(last);
  }
  await sim.advance(20_000);
  assertEquals(spy.news(), []);
  pages.forEach((page) => page.close());
  await sim.until(() => spy.lists.at(-1) === "", 5_000);

  await replicas.start("front", () => {}, { kinds });
  enter(await replicas.page("eve", () => "front"));
  await sim.until(() => spy.lists.at(-1) === "eve", 1_000);
  sim.partition(["front"], ["d", "store"]);
  assert(await sim.until(() => spy.lists.at(-1) === "", 20_000) >= 10_000);
});

Deno.test("presence drops no user during a database outage, or while the actor's node is paused or partitioned", async (t) => {
  const faults: Record<string, (sim: Replicas["sim"]) => { heal(): void } | void> = {
    "database": (sim) => sim.partition(["owner", "front"], ["store"]),
    "pause": (sim) => sim.pause("owner", 40_000),
    "cut off": (sim) => sim.partition(["owner"], ["front", "store"]),
  };
  for (const [name, begin] of Object.entries(faults)) {
    await t.step(name, async () => {
      using _log = recordLog();
      const [replicas, spy] = [new Replicas(), new Spy()];
      await replicas.start("owner", spy.host, { kinds });
      await replicas.start("front", () => {}, { kinds });
      enter(await replicas.page("ada", () => "front"));
      await replicas.sim.advance(2_000);
      const fault = begin(replicas.sim);
      await replicas.sim.advance(40_000);
      fault?.heal();
      await replicas.sim.advance(30_000);
      assertEquals(spy.news(), ["ada"]);
    });
  }
});

Deno.test("gateway() throws for an onPresence handler that pages could call, or that would never be called", async () => {
  await using entities = await Entities.open();
  const wrong: [(accepted: unknown) => object, string][] = [
    [(present) => ({ send: { present } }), "pages must not call it"],
    [(present) => ({ live: { present } }), "pages must not call it"],
    [() => ({ presence, onPresence: "open" }), "two handlers"],
    [() => ({ presence, onPresence: () => {} }), "the name of a handler"],
    [() => ({ onPresence: "present" }), "needs presence too"],
  ];
  for (const [options, text] of wrong) {
    const more = (tools: GatewayTools<GatewayUser>) => ({
      ...kinds(tools),
      other: tools.expose(Tables, { allow, ...options(tools.accept()) }),
    });
    assertThrows(() => openGateway(entities, { kinds: more }), TypeError, text);
  }
});

Deno.test("onPresence on an in-memory kind logs a warning, and calls still work", async () => {
  using log = recordLog();
  await using site = await Site.open({
    kinds: ({ expose, accept }) => ({
      table: expose(Tallies, { allow, presence, onPresence: "present" as never, send: { count: accept() } }),
    }),
  });
  await site.run(enter(site.page("ada")).at("table", "t").send({ type: "count" }));
  assertStringIncludes(log.records[0]!.message, "onPresence needs a durable actor");
  await site.clock.advance(120_000);
  assertStringIncludes(log.records.at(-1)!.message, "[9 more like this, 10 in all]");
});
