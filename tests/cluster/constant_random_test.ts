// A program may stub Math.random(), as a test of a game does. Cinema's ids must still be unique. In virtual time.

import { assertEquals, assertNotEquals } from "@std/assert";
import { ClusterNode } from "../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../src/testing/mod.ts";
import { ActorSystem, ask, type Message, type MessagesOf, MethodActor } from "../../mod.ts";
import { json, protocol } from "../../remote/mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore, workflow } from "../../src/durable/mod.ts";
import { shortId } from "../../src/durable/feed/short_id.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";

function testWithConstantRandom(name: string, act: (sim: Simulation) => void | Promise<void>): void {
  test(`with a constant Math.random(), ${name}`, async () => {
    using _log = recordLog();
    using stack = new DisposableStack();
    stack.adopt(Math.random, (random) => void (Math.random = random));
    Math.random = () => 0.5;
    await act(new Simulation({ seed: 1 }));
  });
}

/** Joins the node "web". The node gets no seeded source of random numbers, as in production. */
async function join({ host, addr, clock, transport }: SimulatedProcess): Promise<ClusterNode> {
  const node = new ClusterNode(host, addr, { clock, transport });
  await node.join(["web:7000"]);
  return node;
}

function start(sim: Simulation, host: string, store?: MemoryStore): Promise<Entities> {
  return sim.start(host, async (process) => {
    const node = await join(process);
    return await Entities.open(new ActorSystem(process), { node, ...store && { store: process.reach(store) } });
  });
}

testWithConstantRandom("the short ids of tabs, gateways and outputs differ", () => {
  assertNotEquals(shortId(), shortId());
});

class Player extends MethodActor {
  greet({ name }: { name: string }): string {
    return `Hello, ${name}`;
  }
}
const Players = entity<Player>("player");

testWithConstantRandom("callers on two nodes each get their own reply", async (sim) => {
  const host = await start(sim, "web");
  host.hostInMemory(Players, () => new Player());
  const callers = { ada: await start(sim, "ada"), bob: await start(sim, "bob") };
  await sim.advance(2_000);
  for (const [name, entities] of Object.entries(callers)) {
    const player = ask(entities.at(Players, name, { idempotencyKey: name }));
    assertEquals(await sim.run(player.greet({ name })), `Hello, ${name}`);
  }
});

testWithConstantRandom("a restarted node is not mistaken for its earlier run", async (sim) => {
  const Greetings = protocol<MessagesOf<Player>>({ greet: { name: "Greet", request: json(), reply: json() } });
  const register = (name: string) => async (process: SimulatedProcess) => {
    const node = await join(process);
    node.register(name, new ActorSystem(process).spawn(() => new Player()), Greetings);
  };
  const web = await sim.start("web", join);
  await sim.start("game", register("first"));
  await sim.advance(3_000);
  sim.crash("game");
  await sim.advance(200);
  await sim.start("game", register("second"));
  await sim.advance(60_000);
  assertEquals(web.actors.map(({ name }) => name), ["second"]);
});

class Score {
  rolls = 0;
  rolled(): void {
    this.rolls++;
  }
}
class Game extends DurableMethodActor<Score> {
  roll(): void {
    this.persist({ type: "rolled" });
  }
}
const Games = entity<Game>("game");

testWithConstantRandom("a follower gets the events from an actor's next host", async (sim) => {
  const store = new MemoryStore();
  const web = await start(sim, "web", store);
  let events = 0;
  async function count(): Promise<void> {
    for await (const { kind } of web.follow(Games, "17", Score)) if (kind === "event") events++;
  }
  for (const [name, rolls] of Object.entries({ first: 20, second: 3 })) {
    const host = await start(sim, name, store);
    host.host(Games, () => new Game(new Score()));
    await sim.advance(10_000);
    if (name === "first") count();
    for (let roll = 0; roll < rolls; roll++) await sim.run(ask(web.at(Games, "17")).roll());
    await sim.advance(20_000);
    await sim.run(host.close());
  }
  assertEquals(events, 23);
});

testWithConstantRandom("a workflow that has the key of a deleted one answers its own ask", async (sim) => {
  type Quote = Message<number> & { type: "quote" };
  const Offers = workflow<number, void, Quote>("offer");
  const entities = await start(sim, "web", new MemoryStore());
  entities.host(Offers, async (price, { receive, reply, sleep }) => {
    const quote = await receive("quote");
    await sleep(20_000);
    reply(quote, price);
  });
  const offer = entities.at(Offers, "17");
  for (const price of [100, 80]) {
    await sim.run(offer.start(price));
    assertEquals(await sim.run(offer.ask({ type: "quote" }, { timeout: 30_000 })), price);
    await sim.run(offer.result());
    await sim.run(offer.delete());
  }
});
