import { assertEquals, assertGreaterOrEqual, assertLess } from "@std/assert";
import type { SimulatedProcess } from "../../../src/testing/mod.ts";
import { MemoryNetwork, RemoteClient } from "../../../remote/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { Stranger } from "../../security/stranger.ts";
import { Office } from "../../support/desk.ts";
import { FileService } from "../../support/file_service.ts";
import { needs } from "../../support/permissions.ts";
import { RawPeer } from "../../support/raw_peer.ts";
import "../../support/dirty_buffers.ts";

needs("net");

Deno.test("an older session of a client has ended before the newer one is welcomed", async () => {
  await using office = await Office.open();
  using older = await RawPeer.greet(office.port, 1);
  using _newer = await RawPeer.greet(office.port, 2);
  // Not some time later, when the older one has been silent for too long.
  assertEquals(office.server.connections, 1);
  await older.closed();
});

Deno.test("the oldest pending handshake is evicted immediately when there are too many", async () => {
  const transport = new MemoryNetwork();
  await using office = await Office.open({ transport, maxHandshakes: 10, handshakeTimeout: 3_600_000 });
  const silent = await Promise.all(Array.from({ length: 100 }, () => transport.connect(office.server.address)));
  let ended = 0;
  for (const connection of silent) connection.read().then((bytes) => bytes === undefined && ended++);
  const desk = await office.desk();
  assertEquals(await desk.send({ type: "echo", text: "in" }), "in");
  assertGreaterOrEqual(ended, 90);
  for (const connection of silent) connection.close();
});

Deno.test("a client that ignores a reconnect request gets its acknowledgements before it is disconnected", async () => {
  const clock = new ManualClock();
  const transport = new MemoryNetwork({ clock });
  await using office = await Office.open({ transport, clock, silenceTimeout: 60_000 });
  using client = await Stranger.greet(transport, office.server.address);
  // More names than are remembered: it should connect anew.
  for (let n = 0; n < 4_096; n++) {
    await client.send({ messageType: "desk.Note", targetActor: `nobody-${n}` });
    while ((await client.receive())?.fault === undefined);
  }
  await clock.advance(999);
  const payload = new TextEncoder().encode(JSON.stringify({ n: 7 }));
  await client.send({ messageType: "desk.Note", targetActor: "desk", payload });
  await clock.advance(1);
  const credits = [];
  for (let next = await client.receive(); next !== undefined; next = await client.receive()) {
    if (next.targetActor === "desk") credits.push(next.credit?.accepted);
  }
  assertEquals([office.notes, credits], [[7], [1]]);
});

Deno.test("500 clients that connect at the same moment are all admitted", async () => {
  const service = new FileService();
  const server = await service.serve();
  service.sim.setDelay([40, 40]);
  const connectAll = (process: SimulatedProcess) =>
    Promise.all(Array.from({ length: 500 }, () => RemoteClient.connect("server:7000", process)));
  await service.sim.start("clients", connectAll);
  assertEquals(server.connections, 500);
});

Deno.test("a handshake's timeout allows for a busy server, and still drops a silent client", async () => {
  for (const [turnMs, least, most] of [[0, 5_000, 5_100], [1_000, 15_000, 18_000]] as const) {
    const service = new FileService();
    const { sim } = service;
    await service.serve();
    const silent = await sim.start("client", ({ transport }) => transport.connect({ hostname: "server", port: 7_000 }));
    await sim.advance(10);
    const began = sim.now;
    let isDropped = false;
    silent.read().then(() => isDropped = true);
    while (!isDropped) {
      if (turnMs > 0) sim.pause("server", turnMs);
      await sim.advance(turnMs + 10);
    }
    assertGreaterOrEqual(sim.now - began + 10, least);
    assertLess(sim.now - began, most);
  }
});
