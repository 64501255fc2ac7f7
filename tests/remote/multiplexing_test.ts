// Many messages and actors share one connection, over real sockets.

import "../support/dirty_buffers.ts";
import { assert, assertEquals } from "@std/assert";
import { Actor, systemClock } from "../../mod.ts";
import { json, MemoryNetwork, protocol } from "../../remote/mod.ts";
import { DeskProtocol, type Echo, Office } from "../support/desk.ts";
import { recordAll } from "../support/record.ts";
import { Seeded } from "../support/seeded.ts";
import { needs } from "../support/permissions.ts";

needs("net");

/** Answers after a random number of turns of the event loop, so that replies come in any order. */
class Dawdler extends Actor<Echo> {
  readonly #random: Seeded;

  constructor(random: Seeded) {
    super();
    this.#random = random;
  }

  async echo({ text }: Echo): Promise<string> {
    for (let turns = this.#random.below(4); turns > 0; turns--) await systemClock.yield();
    return text;
  }
}

Deno.test("1,000 asks at a time on one connection, 20 times: each gets its own reply, whatever the order", async () => {
  await using office = await Office.open();
  const random = new Seeded(1);
  const echo = protocol<Echo>({ echo: { name: "Echo", request: json(), reply: json() } });
  const actors = 100;
  for (let n = 0; n < actors; n++) {
    const dawdler = office.system.spawn(() => new Dawdler(random));
    office.router.route(echo, office.node.handler(dawdler, { name: `dawdler-${n}` }));
  }
  const client = await office.connect();
  const strays = recordAll(client.events);
  const addrs = Array.from({ length: actors }, (_, n) => client.remoteAddr(`dawdler-${n}`, echo));
  const order: number[] = [];
  for (let round = 0; round < 20; round++) {
    const asks = Array.from({ length: 1_000 }, async (_, n) => {
      const reply = await addrs[n % actors]!.send({ type: "echo", text: `${round}:${n}` });
      if (round === 0) order.push(n);
      return reply;
    });
    assertEquals(await Promise.all(asks), Array.from({ length: 1_000 }, (_, n) => `${round}:${n}`));
  }
  assert(order.some((n, at) => at > 0 && n < order[at - 1]!), "the replies came in order, so this tests nothing");
  assertEquals(strays, []);
});

Deno.test("bursts of large messages neither drop the connection nor starve small messages", async () => {
  await using office = await Office.open();
  office.addDesk("large");
  const client = await office.connect();
  const events = recordAll(client.events);
  const [large, small] = ["large", "desk"].map((name) => client.remoteAddr(name, DeskProtocol));
  const text = "x".repeat(500_000);
  const burst = Array.from({ length: 20 }, () => large!.send({ type: "echo", text }, { timeout: 60_000 }));
  for (let n = 0; n < 20; n++) assertEquals(await small!.send({ type: "echo", text: `${n}` }), `${n}`);
  for (const reply of await Promise.all(burst)) assertEquals(reply.length, text.length);
  assertEquals(events, []);
});

Deno.test("a client can call more routed actors than the limit on unknown names without reconnecting", async () => {
  await using office = await Office.open({ transport: new MemoryNetwork() });
  const desk = office.addDesk("first");
  for (let n = 0; n < 5_000; n++) {
    office.router.route(DeskProtocol, office.node.handler(desk, { name: `desk-${n}` }));
  }
  const client = await office.connect();
  const events = recordAll(client.events);
  const held = client.remoteAddr("desk", DeskProtocol).send({ type: "wait", gate: "later" }, { timeout: Infinity });
  for (let n = 0; n < 5_000; n++) {
    assertEquals(await client.remoteAddr(`desk-${n}`, DeskProtocol).send({ type: "echo", text: `${n}` }), `${n}`);
  }
  office.gates.open("later");
  assertEquals([await held, events], ["later", []]);
});

Deno.test("eight concurrent 8 MiB echoes on one connection complete without deadlock", async () => {
  await using office = await Office.open({ sendBytesMax: 134_217_728 });
  const desk = await office.desk();
  const text = "x".repeat(8_388_608);
  const echoes = Array.from({ length: 8 }, () => desk.send({ type: "echo", text }, { timeout: 60_000 }));
  assertEquals((await Promise.all(echoes)).map(({ length }) => length), echoes.map(() => text.length));
});
