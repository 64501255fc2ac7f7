// The rights, events and checks of the actions for queues and groups, and of wake.

import { assertEquals, assertMatch } from "@std/assert";
import { observer } from "../../../../src/observer/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { client, TOKEN } from "../client.ts";

const Mails = workflow("mail", (_tenant: string) => Promise.resolve());

async function service(options: object) {
  const clock = new ManualClock();
  const system = new ActorSystem({ clock });
  const entities = await Entities.open(system, { store: new MemoryStore() });
  entities.host(Mails, { delay: () => 3_600_000, queue: { concurrency: 10, group: (tenant) => tenant } });
  const page = observer(system, { clock, token: TOKEN, ...options });
  const repairs: unknown[] = [];
  const following = (async () => {
    for await (const event of entities.events) {
      if (event.kind === "repaired") repairs.push([event.action, event.details]);
    }
  })();
  const run = async <T>(promise: Promise<T>) => (await Promise.all([promise, clock.advance(10)]))[0];
  await run(entities.at(Mails, "1").start("acme"));
  return {
    ...client(page, run),
    repairs,
    async [Symbol.asyncDispose]() {
      page[Symbol.dispose]();
      await Promise.all([entities.close(), clock.advance(100_000)]);
      await following;
      await system.shutdown();
    },
  };
}

const ACTIONS = [
  { action: "limit-queue", limits: { concurrency: 2 } },
  { action: "limit-queue", group: "acme", limits: { groupLimit: 1 } },
  { action: "pause-queue", group: "acme" },
  { action: "resume-queue", group: "acme" },
  { action: "wake", key: "1", name: "delay" },
].map((fields) => ({ kind: "mail", ...fields }));

Deno.test("the actions for queues need admin, wake needs control, and each emits one event", async () => {
  const events = [
    ["limit-queue", { concurrency: "2" }],
    ["limit-queue", { groupLimit: "1", group: "acme" }],
    ["pause-queue", { group: "acme" }],
    ["resume-queue", { group: "acme" }],
    ["wake", { wait: "delay" }],
  ];
  const cases: [object, number[]][] = [
    [{ data: true }, [403, 403, 403, 403, 403]],
    [{ control: true }, [403, 403, 403, 403, 200]],
    [{ admin: true, control: false }, [200, 200, 200, 200, 403]],
  ];
  for (const [options, statuses] of cases) {
    await using one = await service(options);
    assertEquals(await Array.fromAsync(ACTIONS, async (body) => (await one.post(body)).status), statuses);
    assertEquals(one.repairs, events.filter((_, at) => statuses[at] === 200));
  }
});

Deno.test("with hide, or without data, no route names a group or confirms its name", async () => {
  for (const options of [{ hide: ["card"] }, { data: false }]) {
    await using one = await service({ admin: true, ...options });
    for (const body of ACTIONS.slice(1, 3)) assertEquals((await one.post(body)).status, 200);
    assertEquals((await one.ask("queues.json?kind=mail&group=acme")).status, 403);
    assertEquals((await one.read("queues.json")).queues[0].pausedGroups, 1);
    for (const route of ["queues.json", "troubles.json", "metrics"]) {
      const { status, text } = await one.ask(route);
      assertEquals([status, text.includes("acme")], [200, false], route);
    }
  }
});

Deno.test("a malformed group or limit is refused, and never changes the whole queue", async () => {
  await using one = await service({ admin: true });
  const cases: [object, RegExp][] = [
    [{ action: "pause-queue", group: "" }, /"group" is empty/],
    [{ action: "pause-queue", group: null }, /must be a string/],
    [{ action: "pause-queue", group: ["a", "b"] }, /only once/],
    [{ action: "pause-queue", tenant: "acme" }, /no parameter "tenant"/],
    [{ action: "resume-queue", forMs: 1 }, /no parameter "forMs"/],
    [{ action: "limit-queue" }, /"limits" must be/],
    [{ action: "limit-queue", limits: { concurrency: null } }, /"hosted" or "unlimited"/],
    [{ action: "limit-queue", limits: { concurrency: 0 } }, /Cannot use 0/],
    [{ action: "limit-queue", limits: { rate: "unlimited" } }, /rate/],
    [{ action: "limit-queue", limits: { group: "acme", groupLimit: 1 } }, /group/],
    [{ action: "limit-queue", group: "acme", limits: { concurrency: 1 } }, /concurrency/],
  ];
  for (const [fields, error] of cases) {
    const { status, body } = await one.post({ kind: "mail", ...fields });
    assertEquals(status, 400, JSON.stringify(fields));
    assertMatch(body.error, error);
  }
  assertEquals([(await one.ask("queues.json?group=acme")).status, one.repairs], [400, []]);
});
