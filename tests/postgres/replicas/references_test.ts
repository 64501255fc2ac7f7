// Addresses and streams of in-memory actors by key, on replicas that are opened by a URL.

import { ActorSystem, MethodActor } from "@cinema/cinema";
import { Caller, Entities, entity } from "@cinema/cinema/durable";
import { assertEquals, assertRejects } from "@std/assert";
import { deadline } from "@std/async";
import { HANG_MS } from "../../support/patience.ts";
import { recordLog } from "../../support/recorded_log.ts";
import type { Mirror } from "../../transparency/actors.ts";
import { hostByKey, keyedStage } from "../../transparency/keyed_stage.ts";
import { assertLaw } from "../../transparency/law.ts";
import { newDatabase } from "../clients.ts";

for (const [place, listen] of [["on replicas", "127.0.0.1:0"], ["through the tunnel", false]] as const) {
  Deno.test(`Programs with actors by key observe what they should ${place}`, async () => {
    using _ = recordLog();
    await using database = await newDatabase();
    // With the same URL, each would replace the one before it, as in a hot reload.
    const { username, pathname } = new URL(database.url);
    await using here = await Entities.open(database.url, { listen });
    await using there = await Entities.open(`${database.url}?user=${username}`, { listen });
    await using elsewhere = await Entities.open(`${database.url}?dbname=${pathname.slice(1)}`, { listen });
    hostByKey(here, "here");
    hostByKey(there, "there");
    hostByKey(elsewhere, "elsewhere");
    await assertLaw([keyedStage(here)], (running) => deadline(running, HANG_MS));
  });
}

Deno.test("A Caller refuses an address and a stream, and leaves the stream untouched", async () => {
  class Viewer extends MethodActor {}
  await using database = await newDatabase();
  await using _ = await Entities.open(database.url, { listen: "127.0.0.1:0" });
  await using caller = await Caller.open(database.url);
  await using system = new ActorSystem();
  const send = (value: unknown) => caller.tell(entity<Mirror>("mirror"), "1", { type: "reflect", value });
  const stream = new ReadableStream();
  await assertRejects(() => send(system.spawn(() => new Viewer())), TypeError, "the actor's key or registered name");
  await assertRejects(() => send(stream), TypeError, "the stream's contents");
  assertEquals(stream.locked, false);
});
