// A durable actor's `ctx.cancel`, and which starts a cancellation applies to if it has found no workflow.

import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ActorSystem, type Message, Rejection } from "../../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  workflow,
  type WorkflowOptions,
} from "../../../../src/durable/mod.ts";
import { given } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { newWorld } from "../jobs.ts";
import { HOUR } from "../stories.ts";
import { act, Boss, Errands, hostBosses, outcomesOf } from "./bosses.ts";

const MINUTE = 60_000;

/** Cancels the errand with its own key, and then starts it if its input says so. */
const Planners = workflow("planner", async (starts: boolean, { cancel, start, key }) => {
  await cancel(Errands, key, "planned anew");
  if (starts) await start(Errands, key, undefined);
});

/** Runs one process. With `errands: null`, it does not host the errands, so the tells to them stay in the store. */
async function inProcess(
  { store, clock }: ReturnType<typeof newWorld>,
  run: (entities: Entities) => Promise<unknown>,
  errands: Pick<WorkflowOptions<void, string>, "queue" | "rerun"> | null = {},
): Promise<void> {
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  hostBosses(entities);
  entities.host(Planners);
  if (errands !== null) entities.host(Errands, errands);
  await run(entities);
}

for (const [name, options] of Object.entries({ "": {}, ", in a queue": { queue: { limit: 1 } } })) {
  test(`ctx.cancel() cancels the actor's earlier starts, and never its later one${name}`, async () => {
    // Each key names its turns, which are separated by "|".
    const expected = {
      "start cancel": "not needed",
      "start|cancel": "not needed",
      "cancel start": "finished",
      "cancel cancel cancel|start": "finished",
      "cancel delete|start": "finished",
      "cancel start cancel": "not needed",
    };
    const world = newWorld();
    await inProcess(world, async (entities) => {
      for (const key of Object.keys(expected)) for (const verbs of key.split("|")) await act(entities, key, verbs);
      await world.clock.advance(HOUR);
      assertEquals(await outcomesOf(entities, Object.keys(expected)), expected);
    }, options);
  });
}

test("ctx.cancel() does nothing in a turn that is rejected, or once the workflow has its result", async () => {
  const world = newWorld();
  await inProcess(world, async (entities) => {
    await act(entities, "a", "start");
    await assertRejects(() => act(entities, "a", "cancel reject"), Rejection);
    await world.clock.advance(HOUR);
    await act(entities, "a", "cancel");
    await world.clock.advance(HOUR);
    assertEquals(await outcomesOf(entities, ["a"]), { a: "finished" });
  });
});

test("ctx.cancel() and ctx.start() replace the run of a kind with rerun", async () => {
  const world = newWorld();
  await inProcess(world, async (entities) => {
    await act(entities, "a", "start");
    await world.clock.advance(5 * MINUTE);
    await act(entities, "a", "cancel start");
    await world.clock.advance(9 * MINUTE);
    assertEquals(await outcomesOf(entities, ["a"]), { a: "running" });
    await world.clock.advance(2 * MINUTE);
    assertEquals(await outcomesOf(entities, ["a"]), { a: "finished" });
  }, { rerun: "skip" });
});

test("after downtime, a stored cancellation takes effect before the workflow's overdue sleep ends", async () => {
  const world = newWorld();
  await inProcess(world, (entities) => act(entities, "a", "start").then(() => world.clock.advance(MINUTE)));
  await inProcess(world, (entities) => act(entities, "a", "cancel"), null);
  await world.clock.advance(2 * HOUR);
  await inProcess(world, async (entities) => {
    await world.clock.advance(MINUTE);
    assertEquals(await outcomesOf(entities, ["a"]), { a: "not needed" });
  });
});

test("a cancellation that has found nothing does not cancel the starts of a minute later", async () => {
  const world = newWorld();
  await inProcess(world, async (entities) => {
    const keys = ["client", "other actor", "other actor that cancels", "workflow that cancels"];
    for (const key of keys) await act(entities, key, "cancel");
    await entities.at(Errands, "after a client").cancel();
    await world.clock.advance(MINUTE);
    await entities.at(Errands, "client").start();
    await act(entities, "other actor", "start", "bob");
    await act(entities, "other actor that cancels", "cancel start", "bob");
    for (const key of ["workflow that cancels", "after a client"]) await entities.at(Planners, key).start(true);
    await world.clock.advance(HOUR);
    const outcomes = await outcomesOf(entities, [...keys, "after a client"]);
    assertEquals(Object.entries(outcomes).filter(([, outcome]) => outcome !== "finished"), []);
  });
});

test("an early cancel() between a workflow's cancel and its start applies to that start", async () => {
  const world = newWorld();
  const Restarters = workflow("restarter", async (_: void, { cancel, sleep, start, key }) => {
    await cancel(Errands, key, "planned anew");
    await sleep(MINUTE);
    await start(Errands, key, undefined);
  });
  await inProcess(world, async (entities) => {
    entities.host(Restarters);
    await entities.at(Restarters, "a").start();
    await world.clock.advance(100);
    assertEquals(await entities.at(Errands, "a").cancel("not needed", { early: true }), true);
    await world.clock.advance(HOUR);
    assertEquals(await outcomesOf(entities, ["a"]), { a: "not needed" });
  });
});

test("a client's cancel() that has found nothing spares each later start, whatever the starter cancels", async () => {
  const world = newWorld();
  const expected = { within: "finished", after: "finished" };
  await inProcess(world, async (entities) => {
    for (const key of Object.keys(expected)) await entities.at(Errands, key).cancel("not needed");
  });
  await inProcess(world, async (entities) => {
    await world.clock.advance(500);
    await act(entities, "within", "cancel cancel start");
  }, null);
  await inProcess(world, async (entities) => {
    await act(entities, "after", "cancel");
    await world.clock.advance(700);
    await act(entities, "after", "start");
    await world.clock.advance(HOUR);
    assertEquals(await outcomesOf(entities, Object.keys(expected)), expected);
  });
});

test("a client's cancel() applies to a start that was sent before it, and arrives afterwards", async () => {
  const world = newWorld();
  await inProcess(world, (entities) => act(entities, "a", "cancel start"), null);
  await world.clock.advance(HOUR);
  await inProcess(world, async (entities) => {
    assertEquals(await entities.at(Errands, "a").cancel("not needed"), false);
    await world.clock.advance(HOUR);
    assertEquals(await outcomesOf(entities, ["a"]), { a: "not needed" });
  });
});

test("a cancellation with early: true applies to a later start, and a workflow's does not", async () => {
  const world = newWorld();
  await inProcess(world, async (entities) => {
    await entities.at(Errands, "early").cancel("not needed", { early: true });
    await entities.at(Planners, "planned").start(false);
    await world.clock.advance(HOUR);
    for (const key of ["early", "planned"]) await act(entities, key, "cancel start");
    await world.clock.advance(HOUR);
    assertEquals(await outcomesOf(entities, ["early", "planned"]), { early: "not needed", planned: "finished" });
  });
});

test("a workflow's cancellation spares a start that is sent later, although both wait for the kind to be hosted", async () => {
  const world = newWorld();
  await inProcess(world, async (entities) => {
    await act(entities, "earlier", "start");
    await world.clock.advance(MINUTE);
    for (const key of ["earlier", "later"]) await entities.at(Planners, key).start(false);
    await world.clock.advance(MINUTE);
    await act(entities, "later", "start");
    await world.clock.advance(MINUTE);
    entities.host(Errands);
    await world.clock.advance(HOUR);
    assertEquals(await outcomesOf(entities, ["earlier", "later"]), { earlier: "planned anew", later: "finished" });
  }, null);
});

test("given() shows a cancellation and a start among the tells, without their internal source", () => {
  assertEquals(given(new Boss({})).when({ type: "act", key: "17", verbs: "cancel start" }).tells, [
    { kind: "errand", key: "17", message: { type: "cancel", reason: "not needed" } },
    { kind: "errand", key: "17", message: { type: "start", "~from": "given/key", sentAt: 0 } },
  ]);
});

type Cancel = Message & { type: "cancel"; source: { stream: string } };
const Players = entity<Cancel>("player");

class Remote extends DurableMethodActor<object> {
  tell(_: object, ctx: DurableContextOf<Remote>): void {
    ctx.tell(Players, "a", { type: "cancel", source: { stream: "radio" } });
  }
  cancel(_: object, ctx: DurableContextOf<Remote>): void {
    ctx.cancel(Players as never, "a");
  }
}

test("given() keeps a field named source in a user's own message", () => {
  const { tells } = given(new Remote({})).when({ type: "tell" });
  assertEquals(tells[0]!.message, { type: "cancel", source: { stream: "radio" } });
});

test("ctx.cancel() throws for a kind of durable actor", () => {
  assertThrows(() => given(new Remote({})).when({ type: "cancel" }), TypeError, "it is not a kind of workflow");
});
