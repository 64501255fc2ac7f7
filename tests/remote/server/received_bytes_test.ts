import { assertEquals } from "@std/assert";
import { ActorSystem, ask, MethodActor, tell } from "../../../mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { serve } from "../stage.ts";
import "../../support/dirty_buffers.ts";
import "../../support/quiet.ts";

class Archive extends MethodActor {
  store(_: { file: Uint8Array }): Promise<void> {
    return new Promise(() => {});
  }
  subscribe(): ReadableStream<string> {
    return new ReadableStream();
  }
  ping(): void {}
}
const Api = protocol(Archive, ["store", "subscribe", "ping"]);

test("a default mailbox takes 16 MiB of remote messages, and one with a capacity counts them", async () => {
  async function sentWith(spawn: object): Promise<number> {
    const { sim, client } = await serve(() => new Archive(), Api, { spawn });
    const archive = tell(client.remoteAddr("main", Api));
    const file = new Uint8Array(4_150_000);
    let sent = 0;
    while (await sim.run(archive.store({ file }, { timeout: 1_000 })) === "sent") sent++;
    return sent;
  }
  // One more is being handled, and one waits for room.
  assertEquals({ default: await sentWith({}), counted: await sentWith({ capacity: 6 }) }, { default: 6, counted: 8 });
});

test("a client with a subscription pauses no other client by its messages to stuck actors", async () => {
  const sim = new Simulation({ seed: 1 });
  await sim.start("server", async (process) => {
    const options = { ...process, receiveBytesMax: 20_000, serverReceiveBytesMax: 300_000 };
    const server = await RemoteServer.bind(process.addr, options);
    const system = new ActorSystem(process);
    for (let n = 0; n <= 20; n++) server.register(`${n}`, system.spawn(() => new Archive(), { capacity: 1 }), Api);
  });
  const connect = (host: string) => sim.start(host, (process) => RemoteClient.connect("server:7000", process));
  const sender = await connect("sender");
  const other = ask((await connect("other")).remoteAddr("0", Api));
  const stream = await sim.run(ask(sender.remoteAddr("0", Api)).subscribe());
  for (const size of [1, 1, 20_000]) {
    for (let n = 1; n <= 20; n++) {
      tell(sender.remoteAddr(`${n}`, Api)).store({ file: new Uint8Array(size) });
      await sim.advance(20);
    }
  }
  for (let n = 0; n < 3; n++) await sim.run(other.ping());
  await sim.run(stream.cancel());
});
