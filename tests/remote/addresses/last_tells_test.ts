import { assert, assertEquals, assertRejects } from "@std/assert";
import { type AddrOf, ask, type ContextOf, MailboxClosedError, MethodActor } from "../../../mod.ts";
import { type ClusterClient, NoActorError } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { startNode } from "../stage.ts";
import "../../support/dirty_buffers.ts";

class Boss extends MethodActor {
  results = 0;
  /** How many results had been handled at each notice. */
  readonly notices: number[] = [];
  work: () => Promise<void> | void = () => {};

  follow({ job }: { job: AddrOf<Job> }, ctx: ContextOf<Boss>): void {
    ctx.watch(job);
  }

  result(_: { text: string }): Promise<void> | void {
    this.results++;
    return this.work();
  }

  override terminated(): void {
    this.notices.push(this.results);
  }
}

const Bosses = protocol(Boss, ["result"]);

class Job extends MethodActor {
  readonly #cluster: ClusterClient;

  constructor(cluster: ClusterClient) {
    super();
    this.#cluster = cluster;
  }

  report({ name }: { name: string }, ctx: ContextOf<Job>): void {
    const boss = this.#cluster.remoteAddr(name, Bosses);
    for (const text of ["one", "two", "three"]) boss.doSend({ type: "result", text });
    ctx.stop();
  }

  run({ boss, sizes }: { boss: AddrOf<Boss>; sizes: number[] }, ctx: ContextOf<Job>): void {
    for (const size of sizes) boss.doSend({ type: "result", text: "x".repeat(size) });
    ctx.stop();
  }
}

class Agency extends MethodActor {
  readonly #cluster: ClusterClient;
  #last!: AddrOf<Job>;

  constructor(cluster: ClusterClient) {
    super();
    this.#cluster = cluster;
  }

  hire(_: object, ctx: ContextOf<Agency>): AddrOf<Job> {
    this.#last = ctx.spawnChild(() => new Job(this.#cluster));
    return this.#last;
  }

  last(): AddrOf<Job> {
    return this.#last;
  }

  news(): ReadableStream<string> {
    return new ReadableStream();
  }
}
const Hiring = protocol(Agency, ["hire", "last", "news"]);

async function open(seed = 1) {
  const sim = new Simulation({ seed, delayMs: [0.2, seed % 2 === 1 ? 20 : 1] });
  const a = await startNode(sim, "a", ({ node }) => node.expose(Boss, ["result"]));
  const startOwner = () =>
    startNode(sim, "b", ({ node, system, client }) => {
      node.expose(Job, ["run", "report"]);
      node.register("agency", system.spawn(() => new Agency(client)), Hiring);
    });
  const b = await startOwner();
  await sim.run(a.node.waitForActor("agency"));
  const hire = async (capacity = 256) => {
    const state = new Boss();
    const boss = a.system.spawn(() => state, { capacity });
    const job = await sim.run(ask(a.client.remoteAddr("agency", Hiring)).hire());
    await sim.run(ask(boss).follow({ job }));
    return { state, job, boss, run: (sizes: number[]) => sim.run(ask(job).run({ boss, sizes })) };
  };
  return { sim, a, b, hire, startOwner };
}

const small = (count: number) => Array<number>(count).fill(1);

test("closed and terminated follow the last tells, also those on the connection for large messages", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { sim, hire } = await open(seed);
    const { state, job, run } = await hire();
    const atClose = job.closed.then(() => state.results);
    await run([...small(100), 500_000, ...small(101)]);
    await sim.advance(5_000);
    assertEquals({ atClose: await atClose, notices: state.notices }, { atClose: 202, notices: [202] });
  }
});

test("terminated follows the last tells to a name that the actor's node has yet to fetch", async () => {
  const { sim, a, hire } = await open();
  const notices: number[] = [];
  for (let round = 0; round < 20; round++) {
    const { state, job, boss } = await hire();
    a.node.register(`boss ${round}`, boss, Bosses);
    job.doSend({ type: "report", name: `boss ${round}` });
    await sim.until(() => state.notices.length > 0);
    notices.push(...state.notices);
  }
  assertEquals(notices, Array(20).fill(3));
});

test("tells to a missing name do not delay terminated beyond the fetch of the new names", async () => {
  using _log = recordLog();
  const { sim, a, b, hire } = await open();
  for (let round = 0; round < 5; round++) {
    const { state, job, boss } = await hire();
    a.node.register(`boss ${round}`, boss, Bosses);
    job.doSend({ type: "report", name: "nobody" });
    await sim.until(() => state.notices.length > 0, 400);
  }
  await sim.run(b.node.leave());
});

test("a full mailbox delays the terminated of its own actor, and nothing else", async () => {
  const { sim, a, hire } = await open();
  const stuck = await hire(2);
  const other = await hire();
  const blocked = a.sleep(20_000);
  stuck.state.work = () => blocked;
  await stuck.run(small(200));
  await other.run(small(3));
  await sim.run(stuck.job.closed, 1_000);
  await sim.until(() => other.state.notices.length > 0, 1_000);
  await sim.advance(30_000);
  assertEquals({ stuck: stuck.state.notices, other: other.state.notices }, { stuck: [200], other: [3] });
});

test("a backlog that drains steadily keeps its order, and does not delay the end of another actor", async () => {
  const { sim, a, hire } = await open();
  const busy = await hire(2);
  const other = await hire();
  busy.state.work = () => a.sleep(8);
  await busy.run(small(1_000));
  await other.run([]);
  await sim.run(other.job.closed, 1_000);
  await sim.advance(20_000);
  assertEquals(busy.state.notices, [1_000]);
});

test("an address is not alive while its node leaves, so that a pool skips it", async () => {
  const { sim, a, b, hire } = await open();
  const { job } = await hire();
  const news = await sim.run(ask(a.client.remoteAddr("agency", Hiring)).news());
  const leaving = b.node.leave();
  await sim.advance(1_000);
  assertEquals(job.isAlive, false);
  await news.cancel();
  await sim.run(leaving);
});

test("the last tells precede the notice, although the owner leaves immediately", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { sim, b, hire } = await open(seed);
    const { state, job, boss } = await hire();
    const local = await sim.run(ask(b.client.remoteAddr("agency", Hiring)).last());
    await sim.advance(100);
    job.trySend({ type: "run", boss, sizes: small(200) });
    await sim.run(local.closed.then(() => b.node.leave()));
    await sim.advance(1_000);
    assertEquals(state.notices, [200]);
  }
});

test("an address reaches nothing on a node that has restarted", async () => {
  using _log = recordLog();
  const { sim, hire, startOwner } = await open();
  const { job, run } = await hire();
  const { closed } = job;
  sim.crash("b");
  await startOwner();
  assertEquals((await sim.run(closed)).reason, "node-down");
  await assertRejects(() => run([]), MailboxClosedError, "unreachable");
});

async function forwardFromNewcomer(seed: number): Promise<number> {
  class Broker extends MethodActor {
    #job!: AddrOf<Job>;

    offer({ job }: { job: AddrOf<Job> }): boolean {
      this.#job = job;
      return job.isAlive;
    }

    async place({ boss }: { boss: AddrOf<Boss> }): Promise<void> {
      await ask(this.#job).run({ boss, sizes: [1] });
    }
  }
  const Brokers = protocol(Broker, ["offer", "place"]);
  const sim = new Simulation({ seed, delayMs: [0.2, 1] });
  await startNode(sim, "a", ({ node, system }) => node.register("broker", system.spawn(() => new Broker()), Brokers));
  // This node has no names, so the newcomer does not wait for it during its join.
  const b = await startNode(sim, "b", ({ node }) => node.expose(Job, ["run"]));
  await sim.run(ask(b.client.remoteAddr("broker", Brokers)).offer({ job: b.system.spawn(() => new Job(b.client)) }));
  await sim.advance(5_000);
  sim.setDelay([150, 150], ["new"], ["b"]);
  const { client, system } = await startNode(sim, "new", ({ node }) => node.expose(Boss, ["result"]));
  const state = new Boss();
  await sim.run(ask(client.remoteAddr("broker", Brokers)).place({ boss: system.spawn(() => state) }));
  await sim.advance(2_000);
  return state.results;
}

test("a forwarded address works at a node that has not heard of its owner yet", async () => {
  for (let seed = 1; seed <= 5; seed++) assertEquals(await forwardFromNewcomer(seed), 1);
});

test("an ask to a missing name that nothing awaits is logged, and does not end the process", async () => {
  const { sim, a } = await open();
  await sim.advance(5_000);
  using log = recordLog();
  const missing = ask(a.client.remoteAddr("missing", Hiring));
  missing.hire();
  await assertRejects(() => missing.hire(), NoActorError);
  // The platform looks for unhandled rejections when the microtasks are done.
  await new Promise((resolve) => setTimeout(resolve, 0));
  await sim.advance(6_000);
  assert(log.records.some(({ code }) => code === "ask-unhandled"));
});
