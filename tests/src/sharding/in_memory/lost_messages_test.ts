// What the log says when messages to in-memory actors are lost beside a stalled node. In virtual time.

import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import type { Entities } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { askAll, Fleet, KEYS, Rooms } from "./room_fleet.ts";

/** Returns a node whose messages of `trySend` are in flight to a paused host. */
async function sendToPausedHost(fleet: Fleet): Promise<Entities> {
  const sender = await fleet.host("sender");
  await fleet.host("paused");
  await fleet.sim.advance(1_000);
  await fleet.sim.run(askAll(sender));
  fleet.sim.pause("paused", 30_000);
  for (const key of KEYS) sender.at(Rooms, key).trySend({ type: "work", ms: 0 });
  return sender;
}

test("a close that gives up says that messages may be lost", async () => {
  using fleet = new Fleet();
  const sender = await sendToPausedHost(fleet);
  await fleet.sim.run(sender.system.shutdown({ timeout: 500 }));
  assertStringIncludes(fleet.logged("close-gave-up")[0]!, "other messages may be lost");
});

test('the event of a lost trySend() has the source "doSend"', async () => {
  using fleet = new Fleet();
  const sender = await sendToPausedHost(fleet);
  const events = Array.fromAsync(sender.events);
  await fleet.sim.advance(20_000);
  await fleet.sim.run(sender.close());
  const sources = (await events).flatMap((event) => event.kind === "delivery-failed" ? event.source : []);
  assertEquals(new Set(sources), new Set(["doSend"]));
});

test("the report of a lost trySend names trySend", async () => {
  using fleet = new Fleet();
  await sendToPausedHost(fleet);
  await fleet.sim.advance(20_000);
  assertMatch(fleet.logged("entities.delivery-failed")[0]!, /The doSend "work" failed.*sent with trySend/);
});
