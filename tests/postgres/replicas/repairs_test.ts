// Bulk repairs through the observer of a replica that does not run the workflows.

import { assertEquals, assertObjectMatch } from "@std/assert";
import { Entities, workflow } from "@cinema/cinema/durable";
import { observer } from "../../../src/observer/mod.ts";
import type { GroupRow } from "../../../src/observer/stored/documents.ts";
import { client, TOKEN } from "../../src/observer/client.ts";
import { until } from "../../support/patience.ts";
import "../../support/quiet.ts";
import { newDatabase } from "../clients.ts";
import { KEYS } from "./process.ts";

/** Two replicas with ports of their own. Only the worker hosts kinds, and the requests go to the other one. */
async function service(stack: AsyncDisposableStack, host: (worker: Entities) => void) {
  const { url } = stack.use(await newDatabase());
  const worker = stack.use(await Entities.open(url));
  // With the same URL, it would replace the worker, as in a hot reload.
  const web = stack.use(await Entities.open(`${url}?user=${new URL(url).username}`));
  host(worker);
  const [page, workerPage] = [web, worker].map(({ system, node }) =>
    stack.use(observer(system, { cluster: node, token: TOKEN, admin: true, control: true, data: true }))
  );
  const { read, post } = client(page!, (promise) => promise);
  await until(async () => (await read("kinds.json")).kinds.length > 0);
  return { worker, page: page!, read, post, atWorker: client(workerPage!, (promise) => promise) };
}

Deno.test("A bulk cancel at another replica leaves the orders alone that are paid after it has listed them", async () => {
  const refunded: string[] = [];
  const Orders = workflow<void, void, { type: "paid" | "shipped" }>("order");
  await using stack = new AsyncDisposableStack();
  const { worker, page } = await service(
    stack,
    (worker) =>
      worker.host(Orders, async (_, { key, receive, step, tag }) => {
        await step("charge", () => {}, { undo: () => void refunded.push(key) });
        tag({ stage: "unpaid" });
        await receive("paid");
        tag({ stage: "paid" });
        await receive("shipped");
      }),
  );
  const count = (stage: string) => worker.count(Orders, { tags: { stage } });
  // A cancel reaches the oldest workflows last.
  const paid = KEYS.slice(0, 5);
  for (const key of KEYS) await worker.at(Orders, key).start();
  await until(async () => await count("unpaid") === KEYS.length);

  // The response begins once the keys are listed, and the changes are made as it is read.
  const request = { action: "cancel", kind: "order", filter: { tag: "stage=unpaid" }, count: KEYS.length };
  const paying: typeof page = Object.assign(async (...args: Parameters<typeof page>) => {
    const response = await page(...args);
    await Promise.all(paid.map((key) => worker.at(Orders, key).send({ type: "paid" })));
    await until(async () => await count("paid") === paid.length);
    return response;
  }, page);
  const { body } = await client(paying, (promise) => promise).post(request);

  assertEquals([body.changed, body.unchanged, body.failed], [KEYS.length - paid.length, paid.length, 0]);
  await until(async () => await worker.count(Orders, { status: "undone" }) === body.changed);
  assertEquals(refunded.toSorted(), KEYS.slice(paid.length).toSorted());
});

Deno.test("A cancel that is confirmed at another replica spares the orders that have shipped since its preview", async () => {
  const charged = new Set<string>();
  const refunded: string[] = [];
  const Orders = workflow("order", async (_: void, { key, step }) => {
    const request = (works: boolean) => works ? true : Promise.reject(new Error("fetch failed"));
    const retried = { backoff: () => 200 };
    const undo = (wasCharged: unknown) => void (wasCharged && refunded.push(key));
    await step("charge", () => request(charged.has(key)), { ...retried, undo, abortOnCancel: true });
    await step("notify", () => request(false), retried);
  });
  await using stack = new AsyncDisposableStack();
  const { worker, read, post } = await service(stack, (worker) => worker.host(Orders));
  await Promise.all(KEYS.map((key) => worker.at(Orders, key).start()));
  await until(async () => await worker.count(Orders, { step: "charge" }) === KEYS.length);
  // The replicas' estimates of the store's time can differ by a moment.
  const hasFailed = async (key: string, times: number) => (await worker.at(Orders, key).status()).tries! >= times;
  await until(async () => (await Promise.all(KEYS.map((key) => hasFailed(key, 3)))).every(Boolean));
  const { count, seenAt, keys, steps } = await read("count.json?kind=order&error=fetch&action=cancel");
  assertEquals(steps, [{ step: "charge", count: KEYS.length }]);
  const { tries } = await worker.at(Orders, KEYS[0]!).status();
  await until(() => hasFailed(KEYS[0]!, tries! + 2));

  const shipped = KEYS.slice(0, 5);
  for (const key of shipped) charged.add(key);
  await until(async () => await worker.count(Orders, { step: "notify" }) === shipped.length);
  const { body } = await post({ action: "cancel", kind: "order", filter: { error: "fetch" }, count, seenAt, keys });
  assertEquals([body.changed, body.unchanged, body.failed], [KEYS.length - shipped.length, shipped.length, 0]);
  assertEquals(body.spared[0].keys.toSorted(), shipped.toSorted());
  await until(async () => await worker.count(Orders, { status: "undone" }) === body.changed);
  assertEquals(refunded, []);
});

Deno.test("A cancel at another replica speaks of the orders of its preview, while others enter and leave the filter", async () => {
  const packable = new Set<string>(["shipped"]);
  const refunded: string[] = [];
  const Orders = workflow<void, void, { type: "paid" | "delivered" }>("order");
  await using stack = new AsyncDisposableStack();
  const { worker, read, post, atWorker } = await service(stack, (worker) => {
    worker.host(Orders, async (_, { key, receive, step }) => {
      await step("charge", () => {}, { undo: () => void refunded.push(key) });
      await receive("paid");
      const pack = () => packable.has(key) ? undefined : Promise.reject(new Error("No boxes"));
      await step("pack", pack, { backoff: () => 200, abortOnCancel: true });
      await step("ship", () => {}, { irreversible: true });
      await receive("delivered");
    });
  });
  const leavers = [..."012"];
  const stayers = [..."3456789"];
  const newcomers = [..."abcd"];
  const pay = (keys: string[]) => Promise.all(keys.map((key) => worker.at(Orders, key).send({ type: "paid" })));
  const hasFailedAgain = async (key: string) => (await worker.at(Orders, key).status()).tries! >= 3;
  for (const key of ["shipped", ...leavers, ...stayers, ...newcomers]) await worker.at(Orders, key).start();
  await pay(["shipped", ...leavers, ...stayers]);
  // The replicas' estimates of the store's time can differ by a moment.
  await until(async () => (await Promise.all([...leavers, ...stayers].map(hasFailedAgain))).every(Boolean));
  const { count, seenAt, keys } = await atWorker.read("count.json?kind=order&isFailing=true&step=pack&action=cancel");

  for (const key of leavers) packable.add(key);
  await pay(newcomers);
  await until(async () => (await read("count.json?kind=order&action=cancel")).irreversible === leavers.length + 1);
  await until(async () => await worker.count(Orders, { step: "pack" }) === stayers.length + newcomers.length);
  const filter = { isFailing: true, step: "pack" };
  const { body } = await post({ action: "cancel", kind: "order", filter, count, seenAt, keys });

  assertObjectMatch(body, { total: 10, changed: 7, unchanged: 3, failed: 0 });
  assertEquals(body.spared, [{ reason: "it has moved on since the preview", count: 3, keys: leavers }]);
  assertEquals(body.hint, "Not included: 4 other workflows have come to match the filter since the preview.");
  await until(async () => await worker.count(Orders, { status: "undone" }) === stayers.length);
  assertEquals(refunded.toSorted(), stayers);
  const rest = await read("count.json?kind=order&status=running&action=cancel");
  assertEquals({ keys: rest.keys.toSorted(), exempt: rest.exempt[0].count }, { keys: newcomers, exempt: 4 });
});

Deno.test("Another replica pauses a tenant, changes a limit, and backfills in the schedule's zone", async () => {
  const Mails = workflow("mail", (_: string) => Promise.resolve());
  await using stack = new AsyncDisposableStack();
  const { worker, read, post } = await service(stack, (worker) => {
    worker.host(Mails, { queue: { group: (tenant) => tenant }, delay: (tenant) => tenant === "later" ? 3_600_000 : 0 });
  });
  await until(async () => (await read("queues.json")).queues?.length > 0);
  const change = async (fields: object) =>
    assertEquals((await post({ kind: "mail", ...fields })).body.error, undefined);
  await change({ action: "pause-queue", group: "acme" });
  await change({ action: "limit-queue", group: "vip", limits: { groupConcurrency: 7 } });
  for (const [key, tenant] of ["acme", "vip", "later"].entries()) await worker.at(Mails, `${key}`).start(tenant);
  await worker.at(Mails, "1").result();
  const { queues: [{ groups }] } = await read("queues.json?kind=mail");
  assertEquals(groups.map(({ name, waiting, delayed }: GroupRow) => [name, waiting, delayed]), [
    ["acme", 1, undefined],
    ["vip", 0, undefined],
    ["later", 0, 1],
  ]);
  assertEquals(await read("overrides.json?kind=mail&limit=1"), {
    groups: [{ name: "acme", isPaused: true }],
    next: "acme",
  });
  const rest = await read("overrides.json?kind=mail&after=acme");
  assertEquals(rest, { groups: [{ name: "vip", overrides: { groupConcurrency: 7 } }] });

  await worker.schedule(Mails, "evening").set({ cron: "0 18 * * *", timeZone: "America/Los_Angeles", input: "vip" });
  const backfill = { action: "backfill", kind: "mail", schedule: "evening", from: "2026-01-01", to: "2026-01-02" };
  const { keys } = (await post(backfill)).body;
  assertEquals(keys, ["evening@2026-01-02T02:00:00.000Z", "evening@2026-01-03T02:00:00.000Z"]);
  for (const key of keys) await worker.at(Mails, key).result();
  const { times, newTimes } = await read("backfill.json?kind=mail&schedule=evening&from=2026-01-01&to=2026-01-03");
  assertEquals({ times: times.length, newTimes }, { times: 3, newTimes: [Date.parse("2026-01-03T18:00-08:00")] });
});

Deno.test("Another replica groups failures by cause, searches long errors, and repairs one group", async () => {
  const sent: string[] = [];
  const provider = { isDown: true };
  const Mails = workflow("mail", (status: number, { key, step }) =>
    step("send", () => {
      if (provider.isDown) throw new Error(`HTTP ${status} for ${key}@example.com${".".repeat(1_000)} ticket-${key}!`);
      sent.push(key);
    }, { tries: 1 }));
  await using stack = new AsyncDisposableStack();
  const { worker, read, post } = await service(stack, (worker) => worker.host(Mails));
  const [refused, failed] = [KEYS.slice(0, 3), KEYS.slice(3)];
  await Promise.all(KEYS.map((key) => worker.at(Mails, key).start(refused.includes(key) ? 422 : 503)));
  const groups = async (...counts: number[]) => {
    const { recentFailures } = await read("troubles.json");
    return `${recentFailures.map(({ count }: { count: number }) => count)}` === `${counts}` && recentFailures;
  };
  const [{ cause, failedSince }] = await until(() => groups(failed.length, refused.length));
  assertEquals((await read("count.json?kind=mail&status=undone&error=ticket-7!")).count, 1);

  provider.isDown = false;
  const rerun = await post({ action: "rerun", kind: "mail", filter: { cause, failedSince }, count: failed.length });
  assertEquals([rerun.body.changed, rerun.body.failed], [failed.length, 0]);
  await until(() => sent.length === failed.length);
  assertEquals(sent.toSorted(), failed.toSorted());

  const fork = { action: "fork", kind: "mail", suffix: "b", from: "send", count: 1 };
  assertEquals((await post({ ...fork, filter: { status: "undone", error: "ticket-1!" } })).body.changed, 1);
  await until(() => groups(refused.length - 1));
});
