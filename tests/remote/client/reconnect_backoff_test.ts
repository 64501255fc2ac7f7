// When a client dials a server that it has lost. In virtual time.

import { assertEquals, assertLess } from "@std/assert";
import { ActorSystem, ask, MethodActor } from "../../../mod.ts";
import { reconnectDelayMs } from "../../../remote/client/reconnect_backoff.ts";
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

/** Draws the longest delays, so that the regular attempts have known times. */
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

/** The delays and the times of the attempts that the backoff alone makes until `endMs`. */
function regularAttempts(endMs: number) {
  const delays: number[] = [];
  const times: number[] = [];
  for (let at = 0; at <= endMs;) {
    delays.push(reconnectDelayMs(delays.length, LONGEST));
    at += delays.at(-1)!;
    if (at <= endMs) times.push(at);
  }
  return { delays, times };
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

test("the extra attempts emit no disconnected event, and do not shift the backoff", async () => {
  const { clock, retries } = await loseServer();
  await clock.advance(30_000);
  assertEquals(retries, regularAttempts(30_000).delays);
});

test("a dead server gets only the attempts of the backoff once the outageTimeout has passed", async () => {
  for (const outageTimeout of [0, 200, 5_000, 30_000]) {
    const { clock, client, dials } = await loseServer({ outageTimeout });
    for (let second = 0; second < 60; second++) {
      ask(client.remoteAddr("greeter", Greetings)).greet().catch(String);
      await clock.advance(1_000);
    }
    const { times } = regularAttempts(60_000);
    const isLate = (at: number) => at >= outageTimeout;
    assertEquals(dials.filter(isLate), times.filter(isLate));
    assertLess(dials.length - times.length, 10);
  }
});
