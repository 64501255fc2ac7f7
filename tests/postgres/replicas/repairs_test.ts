// Bulk repairs through the observer of a replica that does not run the workflows.

import { assertEquals } from "@std/assert";
import { Entities, workflow } from "@cinema/cinema/durable";
import { observer } from "../../../src/observer/mod.ts";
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
  const [page] = [web, worker].map(({ system, node }) =>
    stack.use(observer(system, { cluster: node, token: TOKEN, admin: true, control: true, data: true }))
  );
  const { read, post } = client(page!, (promise) => promise);
  await until(async () => (await read("kinds.json")).kinds.length > 0);
  return { worker, page: page!, read, post };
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
