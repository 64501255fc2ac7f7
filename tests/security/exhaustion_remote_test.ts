// What a peer that was let in can make a server, or a client, keep: each test pushes against one bound and measures.

import { assertEquals, assertGreaterOrEqual, assertLess, assertLessOrEqual } from "@std/assert";
import { MemoryNetwork, RemoteClient } from "../../remote/mod.ts";
import { encodeHandshake } from "../../remote/wire/handshake_codec.ts";
import { EVENT_BUFFER } from "../../src/base/limits.ts";
import { Office } from "../support/desk.ts";
import { framesOf } from "../support/frames.ts";
import { growth, MIB } from "./growth.ts";
import { Stranger } from "./stranger.ts";

/** More than any of these may keep. */
const LITTLE = 4 * MIB;

/** Sends tells for that many actors that there are not, a few at a time, so that each has its fault before the next. */
async function callAround(stranger: Stranger, first: number, count: number): Promise<void> {
  for (let n = first; n < first + count; n += 64) {
    const targets = Array.from({ length: Math.min(64, first + count - n) }, (_, i) => `nobody-${n + i}`);
    await stranger.send(...targets.map((targetActor) => ({ messageType: "desk.Note", targetActor })));
    for (const _ of targets) {
      let answer = await stranger.receive();
      while (answer?.credit !== undefined) answer = await stranger.receive();
      assertEquals(answer?.fault?.code, "no-such-actor");
    }
  }
}

Deno.test("a server tracks at most 4,096 unknown actor names per peer, in bounded memory", async () => {
  const transport = new MemoryNetwork();
  await using office = await Office.open({ transport });
  using stranger = await Stranger.greet(transport, office.server.address);
  const payload = new TextEncoder().encode(JSON.stringify({ gate: "open" }));
  await stranger.send({ messageType: "desk.Wait", targetActor: "desk", correlationId: 1, payload });
  assertEquals((await stranger.receive())?.credit?.accepted, 1);
  assertLess(await growth(() => callAround(stranger, 0, 4_096)), LITTLE);
  assertLess(await growth(() => callAround(stranger, 4_096, 10_000)), LITTLE);
  office.gates.open("open");
  // Its ask is answered. Then it is asked to connect anew, and as it does not, the connection is closed.
  const controls: unknown[] = [];
  for (let next = await stranger.receive(); next !== undefined; next = await stranger.receive()) {
    if (next.credit === undefined) controls.push([next.correlationId, next.control]);
  }
  assertEquals(controls, [[1, "none"], [0, "goodbye"]]);
});

Deno.test("a server frees the actor names that a peer used when it disconnects", async () => {
  const transport = new MemoryNetwork();
  await using office = await Office.open({ transport });
  const grown = await growth(async () => {
    for (let round = 0; round < 4; round++) {
      using stranger = await Stranger.greet(transport, office.server.address, `stranger-${round}`);
      await callAround(stranger, round * 3_000, 3_000);
    }
  });
  assertLess(grown, LITTLE);
});

Deno.test("a server's unread event stream stays bounded under a flood of bad messages", async () => {
  const transport = new MemoryNetwork();
  await using office = await Office.open({ transport });
  const events = office.server.events;
  const grown = await growth(async () => {
    for (let round = 0; round < 3; round++) {
      using stranger = await Stranger.greet(transport, office.server.address, `stranger-${round}`);
      await callAround(stranger, round * 3_000, 3_000);
    }
  });
  assertLess(grown, LITTLE);
  await office.server.shutdown({ timeout: 0 });
  const kept = await Array.fromAsync(events);
  const missed = kept.filter((event) => event.kind === "missed");
  assertLessOrEqual(kept.filter(({ kind }) => kind === "dead-letter").length, EVENT_BUFFER);
  assertGreaterOrEqual(missed.reduce((sum, { count }) => sum + count, 0), 9_000 - EVENT_BUFFER);
  // Rare events as these are not pushed out by what comes in thousands.
  assertEquals(kept.filter(({ kind }) => kind === "connected").length, 3);
});

Deno.test("a client's unread event stream stays bounded under a flood of stray replies", async () => {
  const transport = new MemoryNetwork();
  const listener = await transport.listen({ hostname: "server", port: 7000 });
  const connecting = RemoteClient.connect("server:7000", { transport });
  const server = (await listener.accept())!;
  await server.read();
  const welcome = { step: "welcome", version: 1, node: "s", uid: "s", frameBytesMax: 1_000_000 } as const;
  await server.write(framesOf({ handshake: encodeHandshake({ ...welcome, windowMessages: 32, windowBytes: 1_000 }) }));
  const client = await connecting;
  const events = client.events;
  const grown = await growth(async () => {
    for (let n = 1; n <= 10_000; n += 100) {
      const replies = Array.from({ length: 100 }, (_, i) => ({ isResponse: true, correlationId: n + i }));
      await server.write(framesOf(...replies));
    }
  });
  assertLess(grown, LITTLE);
  const reader = events.getReader();
  assertEquals((await reader.read()).value?.kind, "missed");
  await reader.cancel();
  await client.close({ timeout: 0 });
  server.close();
  listener.close();
});

Deno.test("a server frees the pending asks of 1,000 peers when they disconnect", async () => {
  const transport = new MemoryNetwork();
  await using office = await Office.open({ transport });
  office.addDesk("held", { stopTimeout: 0 });
  const payload = new TextEncoder().encode(JSON.stringify({ gate: "never" }));
  const grown = await growth(async () => {
    const events = office.server.events;
    const strangers: Stranger[] = [];
    for (let n = 0; n < 1_000; n++) {
      const stranger = await Stranger.greet(transport, office.server.address, `stranger-${n}`);
      const asks = Array.from({ length: 32 }, (_, i) => ({ correlationId: i + 1, payload }));
      await stranger.send(...asks.map((ask) => ({ ...ask, messageType: "desk.Wait", targetActor: "held" })));
      strangers.push(stranger);
    }
    for (const stranger of strangers) stranger[Symbol.dispose]();
    let gone = 0;
    for await (const { kind } of events) if (kind === "disconnected" && ++gone === strangers.length) break;
  });
  // What the mailbox has taken it keeps: 256 messages.
  assertLess(grown, LITTLE);
});
