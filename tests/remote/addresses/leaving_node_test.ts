import { assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { type AddrOf, ask, type ContextOf, MethodActor, tell, type Terminated } from "../../../mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { protocol, RemoteClient } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { startNode } from "../stage.ts";
import "../../support/dirty_buffers.ts";

class Worker extends MethodActor {
  #kept: AddrOf<Worker> | undefined;
  hire(_: object, ctx: ContextOf<Worker>): AddrOf<Worker> {
    return ctx.spawnChild(() => new Worker());
  }
  keep({ worker }: { worker: AddrOf<Worker> }): void {
    this.#kept = worker;
  }
  kept(): AddrOf<Worker> {
    return this.#kept!;
  }
  async work({ boss, ms }: { boss: AddrOf<Boss>; ms: number }, ctx: ContextOf<Worker>): Promise<void> {
    await ctx.sleep(ms);
    for (let n = 0; n < 50; n++) tell(boss).result();
    ctx.stop();
  }
}
const Workers = protocol(Worker, ["hire", "keep", "kept", "work"]);

class Boss extends MethodActor {
  readonly end = Promise.withResolvers<string>();
  #results = 0;
  employ({ worker, ms }: { worker: AddrOf<Worker>; ms: number }, ctx: ContextOf<Boss>): void {
    ctx.watch(worker);
    ask(worker).work({ boss: ctx.address, ms });
  }
  result(): void {
    this.#results++;
  }
  override terminated({ reason }: Terminated): void {
    this.end.resolve(`${reason} after ${this.#results} results`);
  }
}

function startAgency(sim: Simulation, name: string) {
  return startNode(sim, name, ({ node, system }) => {
    node.expose(Boss, ["result"]);
    node.expose(Worker, Workers);
    node.register(name, system.spawn(() => new Worker()), Workers);
  });
}

test("a leaving node reports the true end of each job, after its results", async () => {
  for (const [seed, durations] of [[1_000], [1_000, 1_010], [1_000, 1_030, 1_060, 1_090], [1_000, 3_000]].entries()) {
    const sim = new Simulation({ seed, delayMs: [0.2, 20] });
    const a = await startAgency(sim, "a");
    const b = await startAgency(sim, "b");
    const agency = ask(a.client.remoteAddr("b", Workers));
    const workers = await sim.run(Promise.all(durations.map(() => agency.hire())));
    const ends = durations.map((ms, at) => {
      const boss = new Boss();
      tell(a.system.spawn(() => boss)).employ({ worker: workers[at]!, ms });
      return boss.end.promise;
    });
    await sim.advance(300);
    await sim.run(b.node.leave());
    assertEquals(await sim.run(Promise.all(ends)), durations.map(() => "stopped after 50 results"));
  }
});

test("a job on a leaving node keeps its reason if a slow flush outlasts the connection", async () => {
  const sim = new Simulation({ seed: 1, delayMs: [1, 5] });
  sim.setBandwidth(1e6);
  const a = await startAgency(sim, "a");
  const b = await startAgency(sim, "b");
  const worker = await sim.run(ask(a.client.remoteAddr("b", Workers)).hire());
  const boss = new Boss();
  tell(a.system.spawn(() => boss)).employ({ worker, ms: 500 });
  tell(b.client.remoteAddr("a", Workers)).hire({ takesFiveSeconds: new Uint8Array(600_000) } as never);
  await sim.advance(300);
  const since = sim.now;
  const left = b.node.leave();
  assertEquals((await sim.run(worker.closed)).reason, "stopped");
  assertLess(sim.now - since, 3_500);
  await sim.run(left);
});

test("a watched actor that lives on is reported as down, and does not delay the leave of its node", async () => {
  const sim = new Simulation({ seed: 1, delayMs: [1, 5] });
  const a = await startAgency(sim, "a");
  const b = await startAgency(sim, "b");
  const { closed } = await sim.run(ask(a.client.remoteAddr("b", Workers)).hire());
  await sim.advance(300);
  const since = sim.now;
  await sim.run(b.node.leave());
  assertLess(sim.now - since, 500);
  assertEquals((await sim.run(closed)).reason, "node-down");
});

test("a client uses the addresses of a restarted seed that raises its uid, but not those of its last run", async () => {
  using _ = recordLog();
  const sim = new Simulation({ seed: 1 });
  await startAgency(sim, "a");
  const viaNode = ask((await startAgency(sim, "b")).client.remoteAddr("a", Workers));
  const client = await sim.start("client", (process) => RemoteClient.connect("a:7000", process));
  const hire = () => sim.run(ask(client.remoteAddr("a", Workers)).hire());
  // A new random uid is ever more likely to be below the last. The partition delays the raise until the handshake.
  for (let restarts = 0; restarts < 5; restarts++) {
    const earlier = await sim.run(viaNode.hire());
    const partition = sim.partition(["a"], ["b"]);
    sim.crash("a");
    await startAgency(sim, "a");
    await sim.advance(2_000);
    const beforeRaise = await hire();
    partition.heal();
    await sim.advance(20_000);
    await sim.run(viaNode.keep({ worker: earlier }));
    const forwarded = await sim.run(ask(client.remoteAddr("a", Workers)).kept());
    for (const worker of [await hire(), beforeRaise]) await sim.run(ask(worker).hire());
    assertEquals((await sim.run(forwarded.closed)).reason, "node-down");
  }
});

test("a node that is not leaving reports the end of an actor without a flush of its own", async () => {
  const sim = new Simulation({ seed: 1, delayMs: [100, 100] });
  const a = await startAgency(sim, "a");
  const b = await startAgency(sim, "b");
  await sim.run(ask(b.client.remoteAddr("a", Workers)).hire());
  const worker = await sim.run(ask(a.client.remoteAddr("b", Workers)).hire());
  const boss = new Boss();
  const since = sim.now;
  tell(a.system.spawn(() => boss)).employ({ worker, ms: 1_000 });
  await sim.run(worker.closed);
  // The job and its notice take one round trip. The holder's flush takes two, because it includes a ping.
  assertLessOrEqual(sim.now - since, 1_000 + 3 * 200);
  assertEquals(await sim.run(boss.end.promise), "stopped after 50 results");
});
