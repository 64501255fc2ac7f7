// The answer to a repair of a workflow that another node runs.

import { assertEquals, assertMatch, assertObjectMatch } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { observer } from "../../../../src/observer/mod.ts";
import type { CountDocument, TroublesDocument, WorkflowsDocument } from "../../../../src/observer/stored/documents.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { client, TOKEN } from "../client.ts";
import { service } from "./two_replicas.ts";

Deno.test("a bulk retry counts the workflows that another node holds again, and none once they match", async () => {
  using _log = recordLog();
  const [sim, store] = [new Simulation({ seed: 1 }), new MemoryStore({ shards: 2 })];
  let firstStep = "pack";
  const Parcels = workflow("parcel", async (_: void, { step, sleep }) => {
    await step(firstStep, () => {});
    await sleep(3_600_000);
  });
  let seed: ClusterNode | undefined;
  const start = (id: string) =>
    sim.start(id, async (process) => {
      const node = new ClusterNode(id, process.addr, process);
      await node.join([(seed ??= node).addr]);
      const entities = await Entities.open(new ActorSystem(process), { store: process.reach(store), node });
      if (id === "worker") entities.host(Parcels);
      return {
        entities,
        page: observer(entities.system, { cluster: node, history: false, control: true, token: TOKEN }),
      };
    });
  const web = await start("web");
  await start("worker");
  await sim.advance(5_000);
  for (const key of "123") await sim.run(web.entities.at(Parcels, key).start());
  await sim.advance(1_000);
  const { post, read } = client(web.page, (promise) => sim.run(promise));
  const retryHeld = async () => {
    const { body } = await post({ action: "retry", kind: "parcel", filter: { status: "held" }, count: 3 });
    return [body.changed, body.held, body.holds?.length];
  };

  firstStep = "wrap";
  const { body } = await post({ action: "cancel", kind: "parcel", key: "1" });
  assertEquals([body.changed, body.held, body.holds[0].needsOtherCode], [1, 1, true]);
  await post({ action: "retry", kind: "parcel", key: "2" });
  assertEquals(await retryHeld(), [2, 2, 1]);
  const { workflows }: WorkflowsDocument = await read("workflows.json?kind=parcel&status=held");
  assertEquals(workflows.filter(({ isCancelPending }) => isCancelPending).map(({ key }) => key), ["1"]);
  assertEquals((await read("workflow.json?kind=parcel&key=1")).isCancelPending, true);
  assertEquals((await read("troubles.json")).groups[0].cancelPending, 1);
  firstStep = "pack";
  assertEquals(await retryHeld(), [2, undefined, undefined]);
  assertEquals((await read("workflow.json?kind=parcel&key=1")).isCancelPending, undefined);
});

Deno.test("a skip with a rejection fails a step whose effect is unknown, and takes no result beside it", async () => {
  const refunded: string[] = [];
  const Orders = workflow("order", async (_: void, { key, step }) => {
    await step("charge", () => {}, { undo: () => void refunded.push(key) });
    await step("ship", () => Promise.reject(new Error("504")), { irreversible: true, tries: 1 });
  });
  const { read, post, settle, entities } = await service((worker) => worker.host(Orders));
  for (const key of ["lost", "shipped"]) await settle(entities.at(Orders, key).start());
  assertEquals((await read("troubles.json")).groups[0].advice.decision, "unknown-effect");
  const skip = { action: "skip", kind: "order", key: "lost", step: "ship", rejection: "Never sent" };
  for (const fields of [{ result: 1 }, { isVoid: true }, { isUndo: true }, { rejection: " " }]) {
    assertMatch((await post({ ...skip, ...fields })).text, /"error":.*\\"rejection/, JSON.stringify(fields));
  }
  assertEquals((await post(skip)).body.statuses, { undone: 1 });
  assertEquals((await post({ ...skip, key: "shipped", rejection: undefined, result: 1 })).body.statuses, { done: 1 });
  assertEquals(refunded, ["lost"]);
});

Deno.test("a retry gives an irreversible step another attempt only if its preview has shown that hold", async () => {
  let attempts = 0;
  const Orders = workflow("order", async (_: void, { step }) => {
    await step("charge", () => {}, { undo() {} });
    const ship = () => Promise.reject(new Error(`504 in attempt ${++attempts}`));
    await step("ship", ship, { irreversible: true, tries: 2, backoff: () => 5_000 });
  });
  const { sim, read, post, settle, entities } = await service((worker) => worker.host(Orders));
  await settle(entities.at(Orders, "1").start());
  const preview = () => read("count.json?kind=order&action=retry");
  const attemptsAfter = async ({ count, seenAt, keys }: CountDocument) => {
    await sim.advance(10_000);
    await post({ action: "retry", kind: "order", filter: {}, count, seenAt, keys });
    return attempts;
  };
  assertEquals(await attemptsAfter(await preview()), 2);
  const seenByTwo = await preview();
  assertEquals([await attemptsAfter(seenByTwo), await attemptsAfter(seenByTwo)], [3, 3]);
});

Deno.test("a second retry from one preview does not abort the attempt that the first has granted", async () => {
  let attempts = 0;
  const Orders = workflow("order", async (_: void, { step }) => {
    await step("charge", () => {}, { undo() {} });
    const ship = () => ++attempts === 1 ? Promise.reject(new Error("504")) : new Promise<void>(() => {});
    await step("ship", ship, { irreversible: true, tries: 1 });
  });
  const { sim, read, post, settle, entities } = await service((worker) => worker.host(Orders));
  await settle(entities.at(Orders, "1").start());
  const { count, seenAt, keys } = await read("count.json?kind=order&action=retry");
  for (const _ of ["first", "second"]) {
    await sim.advance(5_000);
    await post({ action: "retry", kind: "order", filter: {}, count, seenAt, keys });
  }
  await sim.advance(5_000);
  assertEquals(attempts, 2);
});

Deno.test("two retries from one preview send a failing irreversible step once more, and not twice", async () => {
  let attempts = 0;
  const Orders = workflow("order", (_: void, { step }) => {
    const ship = () => ++attempts === 1 ? Promise.reject(new Error("502")) : new Promise<void>(() => {});
    return step("ship", ship, { irreversible: true, backoff: () => 3_600_000 });
  });
  const { sim, read, post, settle, entities } = await service((worker) => worker.host(Orders));
  await settle(entities.at(Orders, "1").start());
  const { count, seenAt, keys } = await read("count.json?kind=order&action=retry");
  for (const _ of ["first", "second"]) {
    await sim.advance(2_000);
    await post({ action: "retry", kind: "order", filter: {}, count, seenAt, keys });
  }
  await sim.advance(5_000);
  assertEquals(attempts, 2);
});

Deno.test("a retry reaches an order that has progressed since the preview, once its irreversible step is done", async () => {
  const Orders = workflow("order", async (_: void, { step, sleep }) => {
    await step("ship", () => {}, { irreversible: true });
    for (;;) await sleep(10_000);
  });
  const { sim, read, post, settle, entities } = await service((worker) => worker.host(Orders, { version: "1" }));
  await settle(entities.at(Orders, "1").start());
  const { count, seenAt, keys } = await read("count.json?kind=order&action=retry&version=1");
  await sim.advance(15_000);
  const { body } = await post({ action: "retry", version: "1", kind: "order", filter: {}, count, seenAt, keys });
  assertEquals(body.changed, 1);
});

Deno.test("a bulk rejection does not refund an order that is held although its step has succeeded", async () => {
  const refunded: string[] = [];
  const Orders = workflow("order", async (_: void, { key, step }) => {
    await step("charge", () => {}, { undo: () => void refunded.push(key) });
    const ship = () =>
      key === "lost" ? Promise.reject(new Error("504")) : Promise.resolve({ unstorable() {} } as never);
    await step("ship", ship, { irreversible: true, tries: 1 });
  });
  const { read, post, settle, entities } = await service((worker) => worker.host(Orders));
  for (const key of ["lost", "shipped"]) await settle(entities.at(Orders, key).start());
  const { keys, exempt } = await read("count.json?kind=order&action=skip&rejection=any");
  assertEquals([keys, exempt[0].keys], [["lost"], ["shipped"]]);
  const { body } = await post({ action: "skip", kind: "order", filter: {}, count: 2, step: "ship", rejection: "Lost" });
  assertMatch(body.errors[0].error, /its step may have succeeded/);
  assertEquals(refunded, ["lost"]);
});

Deno.test("a retry confirms a step's identical calls only if its preview has shown that hold", async () => {
  class Card extends DurableMethodActor<{ points: number }> {
    add(): void {
      this.state.points++;
    }
  }
  const Cards = entity<Card>("card");
  const Orders = workflow("order", (_: void, { step }) =>
    step("points", async ({ at, attempt }) => {
      for (const _ of [1, 2]) await at(Cards, "ada").send({ type: "add" });
      if (attempt === 1) throw new Error("503");
    }, { backoff: () => 5_000 }));
  const { sim, read, post, settle, entities } = await service((worker) => {
    worker.host(Cards, () => new Card({ points: 0 }));
    worker.host(Orders);
  });
  await settle(entities.at(Orders, "1").start());
  const preview = () => read("count.json?kind=order&action=retry");
  const retry = async ({ count, seenAt, keys }: CountDocument) =>
    (await post({ action: "retry", kind: "order", filter: {}, count, seenAt, keys })).body;
  const whileFailing = await preview();
  await sim.advance(10_000);
  assertEquals((await retry(whileFailing)).spared[0].reason, "it has changed since the preview");
  const whileHeld = await preview();
  assertObjectMatch(whileHeld.advice[0], { decision: "identical-calls", count: 1 });
  assertEquals((await retry(whileHeld)).statuses, { done: 1 });
});

Deno.test("the answer to a message says that the workflow is then held", async () => {
  const Orders = workflow<void, void, { type: "paid" }>("order", async (_, { receive }) => {
    await receive("paid");
    throw new TypeError("A bug");
  });
  const { post, settle, entities } = await service((worker) => worker.host(Orders));
  await settle(entities.at(Orders, "1").start());
  const { body } = await post({ action: "send", kind: "order", key: "1", message: { type: "paid" } });
  assertEquals(body.held, 1);
  assertMatch(body.holds[0].error, /A bug/);
});

Deno.test("orders whose step has an unknown effect are grouped by its own error, with which each text begins", async () => {
  const Orders = workflow("order", async (error: string, { step }) => {
    await step("charge", () => {}, { undo() {} });
    await step("ship", () => Promise.reject(new Error(error)), { irreversible: true, tries: 1 });
  });
  const { read, post, settle, entities } = await service((worker) => worker.host(Orders));
  await settle(entities.at(Orders, "late").start("Timed out"));
  await settle(entities.at(Orders, "wrong").start("No such street"));
  const { groups }: TroublesDocument = await read("troubles.json");
  const why = ' (the irreversible step "ship" has used up its tries)';
  assertEquals(groups.map(({ error }) => error), [`No such street${why}`, `Timed out${why}`]);
  const filter = new URLSearchParams({ kind: "order", cause: groups[0]!.cause! });
  const { workflows }: WorkflowsDocument = await read(`workflows.json?${filter}`);
  assertEquals(workflows.map(({ key, error }) => ({ key, error })), [{ key: "wrong", error: `No such street${why}` }]);

  const search = new URLSearchParams({ kind: "order", error: groups[0]!.error });
  assertEquals((await read(`count.json?${search}`)).count, 1);

  const fail = { action: "skip", kind: "order", key: "late", step: "ship", rejection: "Never sent" };
  assertMatch((await post({ ...fail, step: "pack" })).body.error, /^Cannot fail "pack"/);
  await post({ action: "terminate", kind: "order", key: "late" });
  assertMatch((await post(fail)).body.error, /^Cannot fail "order\/late": it has ended/);
  assertEquals((await read("count.json?kind=order&status=undone&action=rerun")).exempt[0].keys, ["late"]);
});

Deno.test("the error of two mails has neither address, and that of one mail has its own", async () => {
  const Mails = workflow(
    "mail",
    (_: void, { key, step }) => step("send", () => Promise.reject(new Error(`Unknown user ${key}@example.com`))),
  );
  const errors = [];
  for (const keys of [["ada"], ["ada", "bob"]]) {
    const { read, settle, entities } = await service((worker) => worker.host(Mails));
    for (const key of keys) await settle(entities.at(Mails, key).start());
    errors.push((await read("troubles.json")).groups[0].error);
  }
  assertEquals(errors, ["Unknown user ada@example.com", "Unknown user …"]);
});

Deno.test("a terminated order is not rerun if its child has shipped or may have, and names all its open steps", async () => {
  const Parcels = workflow("parcel", (fate: string, { step }) => {
    const ship = () => fate === "shipped" ? undefined : new Promise<void>(() => {});
    return step("ship", ship, { irreversible: fate !== "reversible" });
  });
  const Orders = workflow("order", async (fate: string, { key, step, call, map, sleep }) => {
    const ship = () => step("ship", () => new Promise<void>(() => {}), { irreversible: true });
    await (fate === "two" ? map(["A", "B"], ship) : call(Parcels, key, fate));
    await sleep(3_600_000);
  });
  const { read, post, settle, entities } = await service((worker) => {
    worker.host(Parcels);
    worker.host(Orders);
  });
  const statuses: Record<string, number> = {};
  for (const key of ["shipped", "shipping", "reversible", "two"]) {
    await settle(entities.at(Orders, key).start(key));
    await settle(entities.at(Orders, key).terminate());
    statuses[key] = (await post({ action: "rerun", kind: "order", key })).status;
  }
  assertEquals(statuses, { shipped: 409, shipping: 409, reversible: 200, two: 409 });
  assertEquals((await read("workflow.json?kind=order&key=two")).interruptedSteps, ["map.0/ship", "map.1/ship"]);
});
