// When a client dials a server that it has lost. In virtual time.

import { assertEquals, assertLess } from "@std/assert";
import { ActorSystem, ask, MethodActor } from "../../../mod.ts";
import { MemoryNetwork, protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { SeededRandom } from "../../../src/testing/seeded_random.ts";
import { test } from "../../support/pure.ts";
import "../../support/dirty_buffers.ts";

class Greeter extends MethodActor {
  greet(): string {
    return "Hello";
  }
}
const Greetings = protocol(Greeter, ["greet"]);

/** Draws the longest delays, so that the attempts have known times. */
const LONGEST = { next: () => 1, bytes: (length: number) => new SeededRandom(1).bytes(length) };

/** Connects a client, and stops its server. Times are counted from the loss. */
async function loseServer(options: { outageTimeout?: number } = {}) {
  const clock = new ManualClock();
  const transport = new MemoryNetwork({ clock });
  const greeter = new ActorSystem({ clock }).spawn(() => new Greeter());
  const serve = async () => {
    const server = await RemoteServer.bind("server:7000", { clock, transport });
    server.register("greeter", greeter, Greetings);
    return server;
  };
  const server = await serve();
  const client = await RemoteClient.connect("server:7000", { clock, transport, random: LONGEST, ...options });
  const dials: number[] = [];
  const connect = transport.connect.bind(transport);
  transport.connect = (...args) => {
    dials.push(clock.now());
    return connect(...args);
  };
  const retries: number[] = [];
  client.events.pipeTo(
    new WritableStream({ write: (event) => void (event.kind === "disconnected" && retries.push(event.retryInMs)) }),
  );
  transport.reset();
  await Promise.all([server.shutdown({ timeout: 0 }), clock.advance(0)]);
  return { clock, client, serve, dials, retries };
}

for (const options of [{}, { outageTimeout: Infinity }]) {
  test(`an ask gets its reply if the server is back after 4 s, with outageTimeout ${options.outageTimeout}`, async () => {
    const { clock, client, serve } = await loseServer(options);
    const reply = ask(client.remoteAddr("greeter", Greetings)).greet().catch(String);
    await clock.advance(4_000);
    await serve();
    await clock.advance(1_000);
    assertEquals(await reply, "Hello");
  });
}

test("each attempt is announced, and the delays are short only while messages may wait", async () => {
  const { clock, dials, retries } = await loseServer();
  await clock.advance(20_000);
  assertEquals(retries, [50, 100, 200, 400, ...Array(9).fill(500), 5_000, 5_000, 5_000]);
  assertEquals(dials.map((at, n) => at - (dials[n - 1] ?? 0)), retries.slice(0, -1));
});

test("a dead server gets an attempt every 5 s once the outageTimeout has passed, whatever is sent", async () => {
  for (const outageTimeout of [0, 200, 5_000, 30_000]) {
    const { clock, client, dials } = await loseServer({ outageTimeout });
    for (let second = 0; second < 60; second++) {
      ask(client.remoteAddr("greeter", Greetings)).greet().catch(String);
      await clock.advance(1_000);
    }
    assertEquals(dials.filter((at) => at > 40_000).length, 4);
    assertLess(dials.length, 25);
  }
});

test("the delays grow gradually after a short outageTimeout", async () => {
  const { clock, retries } = await loseServer({ outageTimeout: 200 });
  await clock.advance(1_000);
  assertEquals(retries, [50, 50, 50, 50, 250, 500, 1_000]);
});
