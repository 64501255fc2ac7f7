// An ask times out on its client a moment before it does on its server. Both count it towards `maxAsks`.

import { assertEquals } from "@std/assert";
import { ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { ActorSystem, ask, LateReply, MethodActor, tell } from "../../mod.ts";
import { MessageRouter, protocol, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import { Entities, entity } from "../../src/durable/mod.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";
import "../support/dirty_buffers.ts";

class Desk extends MethodActor {
  readonly #lines: number[];
  constructor(lines: number[] = []) {
    super();
    this.#lines = lines;
  }
  wait(): LateReply<string> {
    return new LateReply();
  }
  ping(): string {
    return "pong";
  }
  write({ line }: { line: number }): void {
    this.#lines.push(line);
  }
}
const DeskProtocol = protocol(Desk, ["wait", "ping"]);
const Desks = entity<Desk>("desk");

/** A client with `maxAsks: 1`, whose server has a default route that never answers. */
async function connect(serverAsksMax: number) {
  const sim = new Simulation({ seed: 1, delayMs: [1, 15] });
  await sim.start("server", async (process) => {
    const router = new MessageRouter();
    router.defaultRoute(() => new Promise(() => {}));
    const server = await RemoteServer.bind(process.addr, { ...process, maxAsks: serverAsksMax }, router);
    server.register("desk", new ActorSystem(process).spawn(() => new Desk()), DeskProtocol);
  });
  const client = await sim.start(
    "client",
    (process) => RemoteClient.connect("server:7000", { ...process, maxAsks: 1 }),
  );
  return { sim, client, desk: ask(client.remoteAddr("desk", DeskProtocol)) };
}

test("a server with the same maxAsks does not refuse the ask that follows a timeout", async () => {
  const { sim, desk } = await connect(1);
  for (let round = 0; round < 15; round++) {
    desk.wait({}, { timeout: 500 }).catch(String);
    assertEquals(await sim.run(desk.ping()), "pong");
  }
});

test("an ask that a default route never answers frees its slot when it times out", async () => {
  const { sim, client, desk } = await connect(100);
  ask(client.remoteAddr("nobody", DeskProtocol)).wait({}, { timeout: 300 }).catch(String);
  assertEquals(await sim.run(desk.ping()), "pong");
});

test("close() does not wait for the server's answer to an ask that has timed out", async () => {
  const { sim, client, desk } = await connect(1);
  const timedOut = desk.wait({}, { timeout: 500 }).catch(String);
  await sim.advance(300);
  sim.pause("server", 5_000);
  await sim.run(timedOut.then(() => client.close()), 1_000);
});

for (const [ownerMax, senderMax] of [[10, 10], [6, 10]] as const) {
  test(`tells by key keep their order while asks time out, with maxAsks ${senderMax} and ${ownerMax}`, async () => {
    using _log = recordLog();
    const sim = new Simulation({ seed: 3, delayMs: [1, 12] });
    const start = (name: string, maxAsks: number) =>
      sim.start(name, async (process) => {
        const node = new ClusterNode(name, process.addr, { ...process, maxAsks });
        await node.join(["owner:7000"]);
        return await Entities.open(new ActorSystem(process), { node });
      });
    const lines: number[] = [];
    (await start("owner", ownerMax)).hostInMemory(Desks, () => new Desk(lines));
    const entities = await start("sender", senderMax);
    await sim.advance(8_000);
    const sent = Array.from({ length: 150 }, (_, line) => line);
    const tells: Promise<unknown>[] = [];
    for (const line of sent) {
      ask(entities.at(Desks, `stuck ${line % 7}`)).wait({}, { timeout: 120 }).catch(String);
      tells.push(tell(entities.at(Desks, "journal")).write({ line }));
      await sim.advance(10);
    }
    await sim.run(Promise.all(tells));
    assertEquals(lines, sent);
  });
}
