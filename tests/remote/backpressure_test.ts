// A slow remote actor slows its senders down, over real sockets.

import "../support/dirty_buffers.ts";
import { assert, assertEquals } from "@std/assert";
import { Actor, type ActorRef, systemClock } from "../../mod.ts";
import { json, MemoryNetwork, protocol } from "../../remote/mod.ts";
import { ManualClock } from "../../src/testing/manual_clock.ts";
import { DeskProtocol, type Echo, Office } from "../support/desk.ts";
import { longTest } from "../support/long.ts";
import { needs } from "../support/permissions.ts";
import { recordAll } from "../support/record.ts";

needs("net", "run");

Deno.test("a producer that is much faster than a remote consumer is slowed down, and nothing is lost", async () => {
  await using office = await Office.open();
  let handled = 0;
  class Slow extends Actor<Echo> {
    async echo(_: Echo): Promise<string> {
      if (++handled % 64 === 0) await systemClock.yield();
      return "";
    }
  }
  const echo = protocol<Echo>({ echo: { name: "Echo", request: json(), reply: json() } });
  const slow = office.system.spawn(() => new Slow(), { capacity: 16 });
  office.router.route(echo, office.node.handler(slow, { name: "slow" }));
  const client = await office.connect();
  const letters = recordAll(client.events);
  const addr: ActorRef<Echo> = client.remoteAddr("slow", echo);
  const text = "x".repeat(1_000);
  let ahead = 0;
  for (let sent = 0; sent < 20_000; sent++) {
    assertEquals(await addr.doSend({ type: "echo", text }), "sent");
    ahead = Math.max(ahead, sent - handled);
  }
  await addr.send({ type: "echo", text: "last" });
  assertEquals(handled, 20_001);
  // 256 KiB of credit are 262 messages; a grant may be on its way for each that was handled meanwhile.
  assert(ahead <= 600, `the producer was ${ahead} messages ahead`);
  assertEquals(letters, []);
});

longTest(
  "a producer ten times faster than its consumer for 3 s leaves the heap within its bounds, and loses nothing",
  async () => {
    const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: [
        "run",
        "--no-check",
        "--allow-net",
        "--v8-flags=--expose-gc",
        new URL("../support/overrun.ts", import.meta.url).href,
        "3",
      ],
    }).output();
    assert(success, new TextDecoder().decode(stderr));
    const seen = JSON.parse(new TextDecoder().decode(stdout));
    assertEquals([seen.handled, seen.lost, seen.isSorted], [seen.sent, 0, true]);
    assert(seen.growth <= 2 * seen.bound, `the heap grew by ${seen.growth} bytes: the bounds are ${seen.bound}`);
    // The mailbox, the window, and what is on its way.
    assert(seen.ahead <= 256 + 1_024, `the producer was ${seen.ahead} messages ahead`);
  },
);

Deno.test("a client waits out long backpressure from a server without disconnecting or losing messages", async () => {
  const clock = new ManualClock();
  const transport = new MemoryNetwork({ clock });
  await using office = await Office.open({ transport, clock, receiveBytesMax: 100_000 });
  const names = ["one", "two", "three", "four"];
  const notes = names.map((name) => {
    const own: number[] = [];
    office.addDesk(name, { capacity: 1 }, own);
    return own;
  });
  const client = await office.connect();
  const events = [recordAll(client.events), recordAll(office.server.events)];
  const desks = names.map((name) => client.remoteAddr(name, DeskProtocol));
  const padding = "x".repeat(20_000);
  // What the windows of four actors hold is more than the server takes, and more than the network does.
  const held = desks.map((desk) => desk.send({ type: "wait", gate: "later" }, { timeout: Infinity }));
  const sent = desks.flatMap((desk) => Array.from({ length: 20 }, (_, n) => desk.doSend({ type: "note", n, padding })));
  const last = client.remoteAddr("desk", DeskProtocol).doSend({ type: "note", n: 7 });
  // For eight times as long as a peer may be silent.
  await clock.advance(120_000);
  assertEquals([office.notes, events, client.isConnected], [[], [[], []], true]);
  office.gates.open("later");
  await clock.advance(1_000);
  assertEquals(new Set(await Promise.all([...held, ...sent, last])), new Set(["later", "sent"]));
  await clock.advance(1_000);
  assertEquals([office.notes, events], [[7], [[], []]]);
  assertEquals(notes, names.map(() => Array.from({ length: 20 }, (_, n) => n)));
});
