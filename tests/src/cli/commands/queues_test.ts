// Queues and jobs through an observer: pauses, counts and failed runs.

import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { type Entities, Rejection, workflow, type WorkflowContext } from "../../../../src/durable/mod.ts";
import { needs } from "../../../support/permissions.ts";
import { fails, json, ok, openShop, tempFolder, TOKEN, withEnv } from "../support.ts";

needs("net", "read", "write");

Deno.test("pause-queue and resume-queue are idempotent, and metrics count ended workflows by cause", async () => {
  await using shop = await openShop();
  const [{ cinema }, entities] = [shop, shop.entities as Entities];
  const Mails = workflow("mail", (_: void) => Promise.resolve());
  entities.host(Mails, { queue: {} });
  assertEquals(await ok(cinema("pause-queue mail")), 'Paused the queue of "mail"\n');
  assertEquals(await ok(cinema("pause-queue mail")), 'The queue of "mail" was already paused\n');
  for (const line of ["start mail 1", "start mail 2", "cancel mail 2 --wait"]) await ok(cinema(line));
  assertEquals((await entities.at(Mails, "1").status()).waits, "queue");
  assertEquals(await json(cinema("resume-queue mail --json")), [{ kind: "mail", outcome: "resumed" }]);
  await entities.at(Mails, "1").result();
  await fails(cinema("pause-queue order"), /host the kind with a queue/);
  await fails(cinema("pause-queue account"), /kind of actor/);

  const metrics = await (await fetch(`${shop.url}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } })).text();
  for (const series of ['"done"} 1', '"cancelled"} 1', '"failed"} 0']) {
    assertStringIncludes(metrics, `cinema_ended_workflows_total{kind="mail",cause=${series}`);
  }
});

Deno.test("`cinema queues` shows when a timed pause ends, unless an operator also pauses the queue", async () => {
  await using shop = await openShop();
  const [{ cinema }, entities] = [shop, shop.entities as Entities];
  const Mails = workflow("mail", (_: void) => Promise.resolve());
  entities.host(Mails, { queue: {} });
  const until = Math.ceil(Date.now() / 1_000) * 1_000 + 3_600_000;
  await entities.pauseQueue(Mails, { until });
  assertStringIncludes(await ok(cinema("queues")), `paused until ${new Date(until).toISOString().replace(".000", "")}`);
  assertStringIncludes(await ok(cinema("queues --json")), `"pausedUntil":${until}`);
  await ok(cinema("pause-queue mail"));
  assertMatch(await ok(cinema("queues")), /mail +paused +- /);
});

Deno.test("`cinema queues` counts delayed jobs, lists the fullest group first, and counts the other groups", async () => {
  await using shop = await openShop();
  const entities = shop.entities as Entities;
  const Mails = workflow("mail", (_: { tenant: string; delay?: number }) => Promise.resolve());
  entities.host(Mails, { queue: { group: ({ tenant }) => tenant }, delay: ({ delay = 0 }) => delay });
  await entities.pauseQueue(Mails);
  const tenants = [...Array.from({ length: 22 }, (_, n) => `small-${n}`), "zeta", "zeta"];
  await Promise.all(tenants.map((tenant, n) => entities.at(Mails, `${n}`).start({ tenant })));
  await entities.at(Mails, "later").start({ tenant: "zeta", delay: 3_600_000 });
  const shown = await ok(shop.cinema("queues mail"));
  assertMatch(shown, /WAITING +DELAYED +LONGEST WAIT\nmail +paused +- +0 +- +24 +1 /);
  assertMatch(shown, /DELAYED +OVERRIDES\nzeta +active +0 +- +2 +1\b[^]*\nand 3 more; --group shows any of them\n$/);
  for (let n = 0; n < 25; n++) await entities.pauseQueue(Mails, { group: `empty-${n}` });
  assertMatch(await ok(shop.cinema("queues mail")), /\nPaused groups that are not listed: 5; --overrides lists all\n$/);
  assertMatch(await ok(shop.cinema("queues mail --group zeta")), /\nzeta .*\n$/);
});

Deno.test("`cinema queues` ranks groups by all their jobs, counts all others, and lists every override", async () => {
  await using shop = await openShop();
  const entities = shop.entities as Entities;
  const Mails = workflow("mail", (_: { tenant: string; delay?: number }) => Promise.resolve());
  entities.host(Mails, { queue: { group: ({ tenant }) => tenant }, delay: ({ delay = 0 }) => delay });
  await entities.pauseQueue(Mails);
  await entities.at(Mails, "now").start({ tenant: "waiting" });
  const delayed = [...Array.from({ length: 22 }, (_, n) => `later-${n}`), "zeta", "zeta"];
  await Promise.all(delayed.map((tenant, n) => entities.at(Mails, `${n}`).start({ tenant, delay: 3_600_000 })));
  assertMatch(await ok(shop.cinema("queues mail")), /OVERRIDES\nzeta +active +0 +- +0 +2\b[^]*\nand 4 more;/);
  const limited = Array.from({ length: 23 }, (_, n) => `vip-${n + 10}`);
  for (const group of limited) await entities.limitQueue(Mails, { groupLimit: Infinity }, { group });
  assertMatch(await ok(shop.cinema("queues mail")), /\nGroups with overrides that are not listed: 3;/);
  const listed = await json(shop.cinema("queues mail --overrides --json"));
  assertEquals(listed, limited.map((name) => ({ name, overrides: { groupLimit: null } })));
  assertMatch(await ok(shop.cinema("queues mail --overrides")), /\nvip-32 +active +group-limit unlimited\n$/);
});

Deno.test("pausing a queue needs admin", async () => {
  await using shop = await openShop(undefined, { control: true });
  await fails(shop.cinema("pause-queue order"), /admin: true/);
  const response = await fetch(`${shop.url}/repair.json`, {
    method: "POST",
    headers: { "authorization": `Bearer ${TOKEN}`, "content-type": "application/json" },
    body: JSON.stringify({ action: "pause-queue", kind: "order" }),
  });
  assertStringIncludes(`${response.status} ${await response.text()}`, '403 {"error":"The action');
});

type Hook = { url: string; secret?: string };
type Pin = { type: "pin"; value: string };

/**
 * Hosts a kind whose key "a" has a failed run, an idle one and a waiting start, while "b" works and "c" waits. Disposal
 * ends the work, for which a shutdown would wait.
 */
async function hostHooks(entities: Entities): Promise<Disposable> {
  const posted = Promise.withResolvers<void>();
  const working = Promise.withResolvers<void>();
  const Hooks = workflow("hook", async ({ url }: Hook, { step, sleep, receive }: WorkflowContext<Hook, Pin>) => {
    if (url === "gone" && await receive("pin")) throw new Rejection("410");
    if (url === "later") await sleep(3_600_000);
    await step("post", () => {
      working.resolve();
      return posted.promise;
    });
  });
  entities.host(Hooks, { rerun: "wait", queue: { concurrency: 1 } });
  const hook = entities.at(Hooks, "a");
  await hook.start({ url: "gone", secret: "hush" });
  await hook.send({ type: "pin", value: "hush" });
  await hook.result().catch(String);
  for (const url of ["later", "next"]) await hook.start({ url, secret: "hush" });
  for (const key of "bc") await entities.at(Hooks, key).start({ url: "slow" });
  await working.promise;
  return { [Symbol.dispose]: posted.resolve };
}

Deno.test("`cinema queues` and metrics count running, idle and waiting jobs, and `show` lists failed and next runs", async () => {
  await using shop = await openShop();
  using _work = await hostHooks(shop.entities as Entities);
  assertMatch(await ok(shop.cinema("queues")), /SLOTS +RUNNING +IDLE +WAITING.*\nhook +active +1 +1 +1 +1 /);
  const metrics = await (await fetch(`${shop.url}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } })).text();
  for (const state of ["running", "idle", "waiting"]) {
    assertStringIncludes(metrics, `cinema_queue_${state}_workflows{kind="hook"} 1`);
  }
  assertMatch(await ok(shop.cinema("show hook a")), /Next input.*"next".*Failed run.*410.*"gone"/s);
  assertMatch(await ok(shop.cinema("show hook a --json")), /"error":"410","input":{"url":"gone","secret":"hush"}/);
});

Deno.test("`cinema show` applies the data and hide options to failed runs and pending input", async () => {
  for (const options of [{ data: false, control: true }, { data: true, hide: ["secret", /pin/] }]) {
    await using shop = await openShop(undefined, options);
    using _work = await hostHooks(shop.entities as Entities);
    const out = await ok(shop.cinema("show hook a --json"));
    const shown = ['"410"', '"gone"', '"next"', "hush"].map((text) => out.includes(text));
    assertEquals(shown, [true, options.data, options.data, false]);
  }
});

Deno.test("`cinema list` shows which jobs wait for their queue, from a service and from a file", async () => {
  await using folder = await tempFolder();
  const path = `${folder.path}/shop.db`;
  const waiting = (table: string) => table.match(/^\w+(?= +running .* \(waits for its queue\)$)/gm);
  {
    await using shop = await openShop(path);
    const Mails = workflow("mail", (_: void, { sleep }) => sleep(3_600_000));
    (shop.entities as Entities).host(Mails, { queue: { limit: 1 } });
    for (const key of ["first", "second"]) await shop.entities.at(Mails, key).start();
    while ((await shop.entities.at(Mails, "first").status()).waits !== "sleep");
    assertEquals(waiting(await ok(shop.cinema("list mail"))), ["second"]);
  }
  assertEquals(waiting(await ok(withEnv({ CINEMA_DB: path })("list mail"))), ["second"]);
});
