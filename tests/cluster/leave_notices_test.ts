// A leave is no death: what watchers hear when their own node, or that of the watched actor, leaves.

import { assertEquals } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import {
  type ActorRef,
  ActorSystem,
  type AddrOf,
  ask,
  type ContextOf,
  type MessagesOf,
  MethodActor,
  replyStream,
  tell,
  type Terminated,
} from "../../mod.ts";
import { protocol } from "../../remote/mod.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";

class Worker extends MethodActor {
  work({ ms }: { ms: number }, ctx: ContextOf<Worker>): Promise<void> {
    return ctx.sleep(ms);
  }
  address(_: object, ctx: ContextOf<Worker>): AddrOf<Worker> {
    return ctx.address;
  }
  rows(_: object, ctx: ContextOf<Worker>): ReadableStream<string> {
    return replyStream(ctx, async function* () {
      for (const row of ["first", "last"]) yield await ctx.sleep(1_000).then(() => row);
    });
  }
}
const Working = protocol(Worker, ["work", "address", "rows"]);
type WorkerRef = ActorRef<{ type: "work"; ms: number }>;

/** Records the results of its jobs and its notices, in the order of its mailbox. */
class Boss extends MethodActor {
  readonly #heard: string[];

  constructor(heard: string[]) {
    super();
    this.#heard = heard;
  }
  watch({ worker }: { worker: ActorRef<never> }, ctx: ContextOf<Boss>): void {
    ctx.watch(worker);
  }
  assign({ worker, ms }: { worker: WorkerRef; ms: number }, ctx: ContextOf<Boss>): void {
    const done = worker.send({ type: "work", ms }, { timeout: Infinity }).then(async () => {
      // A reply may pass through many async functions of the program, which the notice must not overtake.
      for (let n = 0; n < 30; n++) await Promise.resolve();
    });
    ctx.pipeToSelf(done, () => ({ type: "hear", what: "done" }), () => ({ type: "hear", what: "failed" }));
  }
  hear({ what }: { what: string }): void {
    this.#heard.push(what);
  }
  override terminated({ reason }: Terminated): void {
    this.#heard.push(reason);
  }
}

/** A boss on the node `home`, and each kind of address of a worker on the node `away`. */
async function stage() {
  const sim = new Simulation({ seed: 1 });
  const start = (host: string) =>
    sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["home:7000"]);
      return { node, system: new ActorSystem(process) };
    });
  const home = await start("home");
  const away = await start("away");
  away.node.expose(Worker, ["work", "rows"]);
  away.node.register("worker", away.system.spawn(() => new Worker()), Working);
  await sim.advance(2_000);
  const client = new ClusterClient(home.node);
  const name = client.remoteAddr("worker", Working);
  const received = await sim.run(ask(name).address());
  const heard: string[] = [];
  const boss = tell(home.system.spawn(() => new Boss(heard)));
  const addresses = { name, member: client.remoteAddrs("worker", Working)[0]!, received };
  return { sim, home, away, boss, heard, addresses };
}

for (const kind of ["name", "member", "received"] as const) {
  test(`a node's own leave gives no notice to a watch from before or after it (${kind})`, async () => {
    const { sim, home, boss, heard, addresses } = await stage();
    const worker = addresses[kind];
    await boss.watch({ worker });
    await sim.advance(100);
    const { closed } = addresses.received;
    await sim.run(home.node.leave());
    await tell(home.system.spawn(() => new Boss(heard))).watch({ worker });
    await sim.advance(60_000);
    assertEquals({ heard, closed: (await sim.run(closed)).reason }, { heard: [], closed: "node-down" });
  });

  for (const [ms, result] of [[20_000, "done"], [60_000, "failed"]] as const) {
    test(`the notice of a leave follows the result of an ask that has ${result} (${kind})`, async () => {
      using _log = recordLog();
      const { sim, away, boss, heard, addresses } = await stage();
      const worker = addresses[kind];
      await boss.watch({ worker });
      await boss.assign({ worker, ms });
      await sim.advance(100);
      await sim.run(away.node.leave({ timeout: 30_000 }));
      await sim.advance(1_000);
      assertEquals(heard, [result, "node-down"]);
    });
  }

  test(`the notice of a leave waits for no ask to another actor (${kind})`, async () => {
    const { sim, home, away, boss, heard, addresses } = await stage();
    away.node.register("other", away.system.spawn(() => new Worker()), Working);
    await sim.advance(2_000);
    const name = new ClusterClient(home.node).remoteAddr("other", Working);
    const other = kind === "received" ? await sim.run(ask(name).address()) : name;
    await boss.watch({ worker: addresses[kind] });
    await boss.assign({ worker: addresses[kind], ms: 1_000 });
    await boss.assign({ worker: other, ms: 8_000 });
    await sim.advance(100);
    const left = away.node.leave();
    await sim.advance(1_100);
    assertEquals(heard, ["done", "node-down"]);
    await sim.run(left);
    await sim.advance(100);
    assertEquals(heard, ["done", "node-down", "done"]);
  });

  test(`the notice of a leave follows the end of a stream in its actor's reply (${kind})`, async () => {
    const { sim, away, boss, heard, addresses } = await stage();
    const worker: ActorRef<MessagesOf<Worker>> = addresses[kind];
    await boss.watch({ worker });
    const rows = await sim.run(ask(worker).rows());
    rows.pipeTo(new WritableStream({ write: (row) => void heard.push(row) }));
    await sim.run(away.node.leave());
    await sim.advance(100);
    assertEquals(heard, ["first", "last", "node-down"]);
  });

  test(`the notice of a leave follows the result of an ask that waits behind tells (${kind})`, async () => {
    using _log = recordLog();
    const { sim, away, boss, heard, addresses } = await stage();
    const worker = addresses[kind];
    await boss.watch({ worker });
    for (let n = 0; n < 1_000; n++) tell(worker).work({ ms: 5 });
    await boss.assign({ worker, ms: 0 });
    await sim.advance(100);
    await sim.run(away.node.leave());
    await sim.advance(1_000);
    assertEquals({ count: heard.length, last: heard[1] }, { count: 2, last: "node-down" });
  });

  test(`the notice of a leave follows the reply to an ask through another kind of address (${kind})`, async () => {
    const { sim, away, boss, heard, addresses } = await stage();
    await boss.watch({ worker: addresses[kind] });
    await boss.assign({ worker: kind === "received" ? addresses.name : addresses.received, ms: 3_000 });
    await sim.advance(100);
    await sim.run(away.node.leave());
    await sim.advance(100);
    assertEquals(heard, ["done", "node-down"]);
  });

  test(`the notice of a leave comes at once if no ask is open (${kind})`, async () => {
    const { sim, away, boss, heard, addresses } = await stage();
    await boss.watch({ worker: addresses[kind] });
    await sim.advance(100);
    const left = away.node.leave({ timeout: 30_000 });
    await sim.advance(100);
    assertEquals(heard, ["node-down"]);
    await sim.run(left);
  });
}

for (const group of [false, true]) {
  test(`the notice of a leave follows the reply to another name of its actor (group: ${group})`, async () => {
    const { sim, home, away, boss, heard, addresses } = await stage();
    const worker = away.system.spawn(() => new Worker());
    away.node.register("own", worker, Working);
    away.node.register("jobs", worker, Working, { group });
    await sim.advance(2_000);
    const client = new ClusterClient(home.node);
    await boss.watch({ worker: client.remoteAddr("own", Working) });
    await boss.assign({ worker: client.remoteAddr("jobs", Working), ms: 3_000 });
    await boss.assign({ worker: addresses.name, ms: 8_000 });
    await sim.advance(100);
    await sim.run(away.node.leave());
    await sim.advance(100);
    assertEquals(heard, ["done", "node-down", "done"]);
  });
}

test("a watch of a group's member that begins during the leave of its node follows the reply too", async () => {
  const { sim, away, boss, heard, addresses: { member: worker } } = await stage();
  await boss.assign({ worker, ms: 4_000 });
  await sim.advance(100);
  const left = away.node.leave();
  await sim.advance(1_000);
  await boss.watch({ worker });
  await sim.run(left);
  await sim.advance(1_000);
  assertEquals(heard, ["done", "stopped"]);
});

test("the notice of a leave follows a failed ask if the leave's time is first over on the watcher's node", async () => {
  using _log = recordLog();
  const { sim, away, boss, heard, addresses: { name: worker } } = await stage();
  await boss.watch({ worker });
  await boss.assign({ worker, ms: 60_000 });
  await sim.advance(100);
  const left = away.node.leave({ timeout: 3_000 });
  await sim.advance(1_000);
  sim.setDelay([500, 500]);
  await sim.run(left);
  await sim.advance(2_000);
  assertEquals(heard, ["failed", "node-down"]);
});

test("the notice of a leave still comes if the node dies before its last reply", async () => {
  using _log = recordLog();
  const { sim, away, boss, heard, addresses: { name: worker } } = await stage();
  await boss.watch({ worker });
  await boss.assign({ worker, ms: 500_000 });
  await sim.advance(100);
  away.node.leave({ timeout: 600_000 });
  await sim.advance(1_000);
  sim.crash("away", { isFast: false });
  await sim.advance(30_000);
  assertEquals(heard, ["failed", "node-down"]);
});

test("a node's own leave gives no notice to a watch that is still looking for its name", async () => {
  using _log = recordLog();
  const { sim, home, away, boss, heard } = await stage();
  sim.partition(["home"], ["away"]);
  away.node.register("new", away.system.spawn(() => new Worker()), Working);
  await boss.watch({ worker: new ClusterClient(home.node).remoteAddr("new", Working) });
  await sim.advance(100);
  await sim.run(home.node.leave({ timeout: 100 }));
  await sim.advance(60_000);
  assertEquals(heard, []);
});

test("a large ask is answered if both nodes leave, although the port refuses the connection for small ones", async () => {
  const { sim, home, away, addresses: { name } } = await stage();
  // This ask keeps the clients of `home` open while it leaves.
  home.node.register("keeper", home.system.spawn(() => new Worker()), Working);
  await sim.advance(2_000);
  ask(new ClusterClient(away.node).remoteAddr("keeper", Working)).work({ ms: 4_000 });
  const job = { type: "work", ms: 3_000, padding: "x".repeat(500_000) } as const;
  const done = name.send(job).then(() => "done", String);
  await sim.advance(500);
  await sim.run(Promise.all([home.node.leave(), away.node.leave()]));
  assertEquals(await done, "done");
});
