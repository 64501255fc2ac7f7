// A repair by filter, through a replica that does not run the workflows: what it touches, and what it reports.

import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { workflow } from "../../../../src/durable/mod.ts";
import { ONLY_IF, type WorkflowRef } from "../../../../src/entities/spi.ts";
import { service } from "./two_replicas.ts";

const DAY = 86_400_000;

const Orders = workflow("order", async (_: void, { receive, sleep, step, tag }) => {
  tag({ stage: "unpaid" });
  const paid = receive("paid" as never).then(() => tag({ stage: "paid" }));
  const failing = step("mail", () => Promise.reject(new Error("503")), { backoff: () => DAY });
  await Promise.all([paid, failing, sleep(DAY)]);
});

Deno.test("a bulk repair leaves a workflow alone whose tag has changed since the list was read", async () => {
  const { sim, hooks, post, settle, entities } = await service((worker) => worker.host(Orders));
  const actions = { cancel: {}, terminate: {}, pause: {}, retry: {}, wake: { name: "sleep" } };
  for (const [action, fields] of Object.entries({ ...actions, skip: { step: "mail", isVoid: true } })) {
    const [paid, unpaid] = [entities.at(Orders, `${action} paid`), entities.at(Orders, `${action} unpaid`)];
    const since = new Date(entities.system.clock.now()).toISOString();
    await settle(Promise.all([paid.start(), unpaid.start()]));
    hooks.afterList = async () => {
      await paid.send({ type: "paid" } as never);
      while ((await paid.status()).tags?.["stage"] !== "paid");
    };
    const filter = { tag: "stage=unpaid", since };
    const { body } = await post({ action, kind: "order", ...fields, filter, count: 2 });
    assertEquals([body.changed, body.unchanged, body.failed], [1, 1, 0], action);
    const { kind, isPaused, tries, waits } = await sim.run(paid.status());
    assertEquals({ kind, isPaused, tries, waits }, { kind: "running", isPaused: undefined, tries: 1, waits: "sleep" });
    await settle(unpaid.terminate());
  }
});

Deno.test("a bulk delete, rerun or fork by start time leaves a new run of the same key alone", async () => {
  const Jobs = workflow("job", (_: void, { step }) => step("work", () => Promise.reject(new Rejection("No"))));
  const { sim, hooks, post, settle, entities } = await service((worker) => worker.host(Jobs));
  const job = entities.at(Jobs, "1");
  await settle(job.start());
  for (const request of [{ action: "delete" }, { action: "rerun" }, { action: "fork", suffix: "b" }]) {
    const until = (await sim.run(job.history()))!.startedAt! + 1;
    await sim.advance(1_000);
    hooks.afterList = () => job.rerun().then(() => job.result()).catch(String);
    const { body } = await post({ ...request, kind: "job", filter: { until: new Date(until) }, count: 1 });
    assertEquals([body.total, body.unchanged], [1, 1], request.action);
  }
});

Deno.test("a repair checks its condition in the turn that makes the change", async () => {
  const { sim, settle, entities } = await service((worker) => worker.host(Orders));
  const repairs: Record<string, (ref: WorkflowRef<void, void, never>) => Promise<unknown>> = {
    terminate: (ref) => ref.terminate(),
    retry: (ref) => ref.retry(),
    pause: (ref) => ref.pause(),
  };
  for (const [key, repair] of Object.entries(repairs)) {
    await settle(entities.at(Orders, key).start());
    const ref = entities.at(Orders, key, { [ONLY_IF]: { filter: { isPaused: false } } } as object);
    // The pause reaches the journal after the first check of the repair, and before its change.
    const both = Promise.all([repair(ref), entities.at(Orders, key).pause()]);
    await assertRejects(() => sim.run(both), Rejection, "no longer matches");
  }
});

Deno.test("a skip that has to load its workflow checks its condition after the code has caught up", async () => {
  const { sim, settle, entities } = await service((worker) => worker.host(Orders));
  const order = entities.at(Orders, "1");
  await settle(order.start());
  await sim.advance(120_000);
  const ref = entities.at(Orders, "1", { [ONLY_IF]: { filter: { tags: { stage: "unpaid" } } } } as object);
  const both = Promise.all([ref.skip("mail", undefined), order.send({ type: "paid" } as never)]);
  await assertRejects(() => sim.run(both), Rejection, "no longer matches");
  const { tags, tries } = await sim.run(order.status());
  assertEquals([tags, tries], [{ stage: "paid" }, 1]);
});

Deno.test("a bulk cancel of workflows that share their children ends each before its children", async () => {
  const Compiles = workflow("compile", (_: void, { step }) => step("compile", () => {}));
  const BUILD = workflow<number, void>("build");
  const Builds = workflow("build", async (n: number, { call, key, map }) => {
    await map([n - 1, n - 2].filter((needed) => needed >= 0), (needed) => call(BUILD, `${needed}`, needed));
    await call(Compiles, key, undefined);
  });
  const { sim, post, settle, entities } = await service((worker) => {
    worker.host(Builds);
    worker.host(Compiles, { queue: { concurrency: 2 } });
  });
  await settle(entities.pauseQueue(Compiles));
  await settle(entities.at(Builds, "39").start(39));
  await sim.advance(10_000);
  const request = { action: "cancel", kind: "build", reason: "Stop", filter: { status: "running" }, count: 40 };
  const { body } = await post(request);
  assertEquals([body.total, body.failed], [40, 0]);
  await sim.advance(10_000);
  const rows = await sim.run(Array.fromAsync(entities.list(Builds, { status: "undone" })));
  assertEquals(rows.filter(({ error }) => error?.includes("Stop")).length, 40);
});

Deno.test("a cancel, a skip and a fork report the hold that follows them", async () => {
  const Parcels = workflow("parcel", async (_: void, { step }) => {
    await step("pack", () => {}, { undo: () => Promise.reject(new Rejection("Already shipped")) });
    const label = await step<{ id: string }>("label", () => Promise.reject(new Error("503")), { backoff: () => DAY });
    return label.id;
  });
  const { post, settle, entities } = await service((worker) => worker.host(Parcels));
  for (const key of "12") await settle(entities.at(Parcels, key).start());
  const repair = async (fields: object) => (await post({ kind: "parcel", ...fields })).body;

  const label = { action: "skip", step: "label" };
  assertMatch((await repair({ ...label, key: "1", isUndo: true })).error, /not at its undo. Skip the step instead$/);
  const skipped = await repair({ ...label, key: "1", isVoid: true });
  assertEquals([skipped.statuses, skipped.holds[0].key], [{ held: 1 }, "1"]);
  assertMatch((await repair({ ...label, key: "1", isVoid: true })).error, /not held at a step, but because its code/);

  const cancelled = await repair({ action: "cancel", filter: { isFailing: true }, count: 1 });
  assertEquals(cancelled.statuses, { held: 1 });
  assertMatch(cancelled.holds[0].error, /Already shipped/);

  await settle(entities.at(Parcels, "2").terminate());
  assertEquals((await repair({ action: "fork", key: "2", to: "2b" })).statuses, { failing: 1 });
});

Deno.test("count.json lists the most frequent errors of a search, and errorId selects one of them", async () => {
  const Mails = workflow("mail", (error: string) => Promise.reject(new Rejection(error)));
  const { read, post, settle, entities } = await service((worker) => worker.host(Mails));
  const errors = ["Code 7", "Code 7", "Code 7", "Code 8", "Code 8", ...Array.from("123456", (n) => `Code 1${n}`)];
  for (const [n, error] of errors.entries()) await settle(entities.at(Mails, `${n}`).start(error));
  const found = await read("count.json?kind=mail&error=code");
  assertEquals([found.count, found.distinctErrors, found.errors.length], [11, 8, 5]);
  const [first, second] = found.errors;
  assertEquals([first.error, first.count, second.error, second.count], ["Code 7", 3, "Code 8", 2]);
  const { body } = await post({ action: "delete", kind: "mail", filter: { errorId: second.errorId }, count: 2 });
  assert(body.changed === 2 && (await read("count.json?kind=mail")).count === 9);
});

Deno.test("a bulk repair checks the filter of jobs that wait in a queue, and the others keep their turn", async () => {
  const Mails = workflow("mail", (_: void, { step }) => step("send", () => {}));
  const { sim, hooks, post, settle, entities } = await service((worker) => {
    worker.host(Mails, { queue: { concurrency: 1 } });
  });
  await settle(entities.pauseQueue(Mails));
  for (const action of ["cancel", "terminate"]) {
    const [kept, ended] = [entities.at(Mails, `${action} kept`), entities.at(Mails, `${action} ended`)];
    await settle(Promise.all([kept.start(), ended.start()]));
    await sim.advance(600_000);
    hooks.afterList = () => kept.pause();
    const { body } = await post({ action, kind: "mail", filter: { status: "running", isPaused: false }, count: 2 });
    assertEquals([body.changed, body.unchanged, body.failed], [1, 1, 0], action);
  }
  await settle(entities.resumeQueue(Mails));
  for (const action of ["cancel", "terminate"]) {
    await settle(entities.at(Mails, `${action} kept`).resume());
    await sim.run(entities.at(Mails, `${action} kept`).result());
  }
  const { running, waiting } = await sim.run(entities.queue(Mails));
  assertEquals([running, waiting], [0, 0]);
});

Deno.test("a cancel spares the orders that have begun an irreversible step, and names that step for one", async () => {
  const refunded: string[] = [];
  const Shipments = workflow("shipment", async (ships: boolean, { key, sleep, step }) => {
    await step("charge", () => {}, { undo: () => refunded.push(key) });
    if (ships) await step("ship", () => {}, { irreversible: true });
    await sleep(DAY);
  });
  const { post, settle, sim, entities } = await service((worker) => worker.host(Shipments));
  await settle(Promise.all([entities.at(Shipments, "paid").start(false), entities.at(Shipments, "sent").start(true)]));
  const { body } = await post({ action: "cancel", kind: "shipment", filter: { status: "running" }, count: 2 });
  const single = await post({ action: "cancel", kind: "shipment", key: "sent" });
  await sim.advance(1_000);
  assertEquals(
    { changed: body.changed, status: single.status, refunded },
    { changed: 1, status: 409, refunded: ["paid"] },
  );
  assertMatch(single.text, /its irreversible step \\"ship\\" has begun/);
});
