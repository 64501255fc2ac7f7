import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, ask, LateReply, MethodActor, pool } from "../../mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import { test } from "../support/pure.ts";
import "../support/dirty_buffers.ts";

class Worker extends MethodActor {
  readonly #host: string;

  constructor(host: string) {
    super();
    this.#host = host;
  }
  who(): string {
    return this.#host;
  }
  work(): LateReply<void> {
    return new LateReply();
  }
}
const Working = protocol(Worker, ["who", "work"]);

async function workerOn(sim: Simulation, host: string) {
  await sim.start(host, async (process) => {
    const server = await RemoteServer.bind(process.addr, process);
    server.register("worker", new ActorSystem(process).spawn(() => new Worker(host)), Working);
  });
  const client = await sim.start(`to-${host}`, (process) => RemoteClient.connect(`${host}:7000`, process));
  return client.remoteAddr("worker", Working);
}

for (const ending of ["timed out", "was cancelled"]) {
  for (const [when, blocksAfterMs] of [["before", 0], ["after", 100]] as const) {
    test(`least-busy avoids a peer whose ask ${ending}, while it is blocked since ${when} its grant`, async () => {
      const sim = new Simulation({ seed: 1 });
      const blocked = await workerOn(sim, "a");
      const workers = ask(pool([blocked, await workerOn(sim, "b")], { routing: "least-busy" }));
      const nextTwo = async () => [await sim.run(workers.who()), await sim.run(workers.who())].sort();
      const stop = new AbortController();
      const failed = assertRejects(() => ask(blocked).work({}, { timeout: 500, signal: stop.signal }));
      await sim.advance(blocksAfterMs);
      sim.pause("a", 3_000);
      if (ending === "was cancelled") stop.abort();
      await sim.run(failed);
      assertEquals(await nextTwo(), ["b", "b"]);
      await sim.advance(3_500);
      assertEquals(await nextTwo(), ["a", "b"]);
    });
  }
}
