// A pool of remote workers, one of which has ended while its server keeps running. In virtual time.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, type ContextOf, MethodActor, pool, tell } from "../../../mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import "../../support/dirty_buffers.ts";

class Worker extends MethodActor {
  who(_: object, ctx: ContextOf<Worker>): string {
    return ctx.id;
  }
}
const Working = protocol(Worker, ["who"]);

async function stage(routing: "round-robin" | "least-busy") {
  const sim = new Simulation({ seed: 1 });
  const { system, server } = await sim.start("server", async ({ addr, clock, transport }) => ({
    system: new ActorSystem({ clock }),
    server: await RemoteServer.bind(addr, { clock, transport, insecure: true }),
  }));
  const start = (name: string) => {
    const worker = system.spawn(() => new Worker(), { name });
    server.register(name, worker, Working);
    return () => sim.run(system.stop(worker));
  };
  const client = await sim.start(
    "web",
    ({ clock, transport }) => RemoteClient.connect("server:7000", { clock, transport }),
  );
  const workers = pool(["a", "b"].map((name) => client.remoteAddr(name, Working)), { routing });
  const round = async () => {
    const results: string[] = [];
    for (let n = 0; n < 6; n++) results.push(await sim.run(ask(workers).who().catch(({ name }) => name)));
    return results.sort().join(" ");
  };
  return { sim, start, workers, round };
}

for (const routing of ["round-robin", "least-busy"] as const) {
  test(`a ${routing} pool skips a worker after a NoRouteError, and tries it again later`, async () => {
    const { sim, start, round } = await stage(routing);
    start("a");
    await start("b")();
    assertEquals(await round(), "/a /a /a /a /a NoRouteError");
    start("b");
    await sim.advance(5_000);
    assertEquals(await round(), "/a /a /a /b /b /b");
  });
}

test("a pool skips a worker whose server has refused a tell", async () => {
  using _log = recordLog();
  const { sim, start, workers, round } = await stage("round-robin");
  start("a");
  await sim.run(Promise.all([tell(workers).who(), tell(workers).who()]));
  await sim.advance(100);
  assertEquals(await round(), "/a /a /a /a /a /a");
});

test("a pool that skips all its workers still tries them, and stays with the one that answers", async () => {
  const { start, round } = await stage("round-robin");
  await round();
  start("b");
  assertEquals(await round(), "/b /b /b /b /b NoRouteError");
});
