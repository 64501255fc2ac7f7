// Opening the path of a store again is a hot reload.

import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ask, MailboxClosedError } from "../../../../mod.ts";
import { Entities, entity, SqliteStore, workflow } from "../../../../src/durable/mod.ts";
import { gateway } from "../../../../src/web/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { type Add, Adding, assertWarnsOnce, Counters, load, Relays, Waits, warningsOf } from "../opening/counters.ts";

needs("read", "write");

Deno.test("a reload runs the new code on the same state, and fails no call that is made meanwhile", () =>
  inFolder(async (folder) => {
    const one = await load(`${folder}/app.db`, "one");
    const replies = [await one.counter.add()];
    const keyed = ask(one.entities.at(Counters, "keyed", { idempotencyKey: "once" }));
    assertEquals(await keyed.add(), "one 1");
    const relay = ask(one.entities.at(Relays, "a"));
    const callers = [one.counter, one.counter, relay].map(async (caller) => {
      do replies.push(await caller.add()); while (!replies.at(-1)!.startsWith("two"));
    });
    // The module awaits something before it hosts, and spells the path differently.
    const two = await load(`${folder}/./app.db`, "two", (entities) => entities.projections());
    await using _ = two.entities;
    await Promise.all(callers);
    const totals = replies.map((reply) => Number(reply.split(" ")[1]));
    assertEquals(totals.toSorted((a, b) => a - b), totals.map((_, index) => index + 1));
    assertEquals(await keyed.add(), "one 1");
    await one.entities.close();
    await assertRejects(() => one.counter.add(), MailboxClosedError);
    assertEquals(await two.counter.add(), `two ${totals.length + 1}`);
  }));

Deno.test("pending waits, streams, lists, schedules and a gateway survive a hot reload", () =>
  inFolder(async (folder) => {
    const { entities, counter, Tally } = await load(`${folder}/app.db`, "one");
    await using api = gateway(entities, {
      origins: [],
      authenticate: () => ({ id: "ada" }),
      kinds: ({ expose, accept }) => ({ counter: expose(Counters, { allow: () => true, send: { add: accept() } }) }),
    });
    const waiting = entities.at(Waits, "a");
    await waiting.start();
    const [result, answer] = [waiting.result(), waiting.ask({ type: "question" })];
    const output = waiting.output().values();
    assertEquals([(await output.next()).value?.type, (await output.next()).value?.type], ["begun", "wrote"]);
    const rest = Array.fromAsync(output, ({ type }) => type);
    for (const key of ["a", "b", "c"]) await ask(entities.at(Counters, key)).add();
    const events = entities.follow(Counters, "a", Tally, { last: 0 });
    await events.ready;
    const keys = entities.keys(Counters, { limit: 2 });
    assertEquals((await keys.next()).value, "a");
    const schedule = entities.schedule(Waits, "yearly");

    await using latest = (await load(`${folder}/app.db`, "two")).entities;
    assertEquals(await counter.add(), "two 2");
    const headers = { "authorization": "Bearer x", "content-type": "application/json", "idempotency-key": "1" };
    const post = new Request("http://127.0.0.1/counter/a", { method: "POST", headers, body: '{"type":"add"}' });
    assertEquals(await (await api.fetch(post)).json(), { reply: "two 3" });
    await waiting.send({ type: "go" });
    assertEquals([await answer, await result, await rest], ["two", "two", ["ended"]]);
    assertEquals(await Array.fromAsync(keys), ["b"]);
    await schedule.set({ cron: "0 0 1 1 *" });
    assertEquals(await Array.fromAsync(entities.schedules(Waits)), ["yearly"]);
    const followed = Array.fromAsync(events, (item) => item.kind === "event" && item.event.type);
    await entities.inspect(Counters, "a").state();
    await latest.close();
    assertEquals(await followed, ["added", "added"]);
  }));

Deno.test("the last of concurrent hot reloads wins, and a late host() from an earlier one warns", async () => {
  const warnings: string[] = [];
  const { warn } = console;
  console.warn = (text: string) => warnings.push(text);
  await inFolder(async (folder) => {
    const path = `${folder}/app.db`;
    const [one, two] = await Promise.all([load(path, "one"), load(path, "two")]);
    await using _ = two.entities;
    assertEquals(warnings, []);
    one.entities.host(workflow("late", async () => {}));
    assertStringIncludes(warnings.join(), 'Did not host "late"');
    assertThrows(() => two.entities.at(workflow("late"), "a"), TypeError, "host it first");
    assertEquals([await one.counter.add(), await two.counter.add()], ["two 1", "two 2"]);
  }).finally(() => console.warn = warn);
});

Deno.test("after a reload that fails, calls fail too, until another succeeds", () =>
  inFolder(async (folder) => {
    const path = `${folder}/app.db`;
    const { counter } = await load(path, "one");
    class Failing {
      get surviveUnhandledRejections(): never {
        throw new RangeError();
      }
    }
    await assertRejects(() => Entities.open(path, new Failing()), RangeError);
    await assertRejects(() => counter.add(), MailboxClosedError);
    await using _ = (await load(path, "two")).entities;
    assertEquals(await counter.add(), "two 1");
  }));

Deno.test("a projection that calls an actor during a reload does not hold it up", () =>
  inFolder(async (folder) => {
    const { entities, counter, Tally } = await load(`${folder}/app.db`, "one");
    const [told, outcome] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
    entities.project("copy", Counters, Tally, async (_, { signal }) => {
      told.resolve();
      await new Promise((resolve) => signal.onabort = resolve);
      outcome.resolve(await ask(entities.at(Counters, "b")).add().catch(() => "closed"));
    });
    await counter.add();
    await told.promise;
    await using _ = (await load(`${folder}/app.db`, "two")).entities;
    assert(["closed", "one 1"].includes(await outcome.promise));
  }));

Deno.test("entities that are kept through a reload warn once that their code is old", async () => {
  const byName = entity<Add>("counter");
  await using entities = await Entities.open();
  entities.hostInMemory(Counters, () => new Adding());
  const addTwice = async (kind: typeof Counters) => [await ask(entities.at(kind, "a")).add(), entities.at(kind, "b")];
  assertEquals(await warningsOf(() => Promise.all([addTwice(Counters), addTwice(byName)])), []);
  await assertWarnsOnce('"counter" was declared again', () => addTwice(entity<Add>("counter")));
});

Deno.test("a workflow that has the name of the hosted one, but other code, is reported", async () => {
  const Charges = workflow("charge", (_, { step }) => step("charge", () => {}));
  const Refunds = workflow("charge", (_, { step }) => step("refund", () => {}));
  await using entities = await Entities.open();
  entities.host(Charges);
  assertEquals(await warningsOf(() => entities.at(Charges, "1").start()), []);
  await assertWarnsOnce("different code", () => entities.at(Refunds, "2").start());
});

Deno.test("closing a second Entities.open() of a path warns that it closes the first one too", () =>
  inFolder(async (folder) => {
    await using _first = await Entities.open(`${folder}/app.db`);
    await assertWarnsOnce(
      "earlier Entities.open()",
      async () => await (await Entities.open(`${folder}/app.db`)).close(),
    );
  }));

Deno.test("entities that were opened from a path offer their store, also after a reload", () =>
  inFolder(async (folder) => {
    await using first = await Entities.open(`${folder}/app.db`);
    await using _second = await Entities.open(`${folder}/app.db`);
    assert(first.store instanceof SqliteStore);
    assertStringIncludes(await new Response(first.store.export()).text(), '"end":true');
  }));
