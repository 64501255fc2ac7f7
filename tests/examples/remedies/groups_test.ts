// The manual's advice for groups whose actors leave or get stuck, in virtual time.

import { assertEquals, assertGreater, assertLess, assertRejects } from "@std/assert";
import { retry, RetryError } from "@std/async";
import { FakeTime } from "../../support/std_testing.ts";
import { ClusterClient, ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import {
  type ActorRef,
  ActorSystem,
  ask,
  type ContextOf,
  type MessagesOf,
  MethodActor,
  type SpawnOptions,
  SupervisorStrategy,
  tell,
} from "../../../mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { needs } from "../../support/permissions.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { blockOf, recipeTest } from "../recipes.ts";

needs("read");

class Worker extends MethodActor {
  readonly #record: (key: string) => void;

  constructor(record: (key: string) => void) {
    super();
    this.#record = record;
  }

  async work({ key, ms }: { key: string; ms?: number }, ctx: ContextOf<Worker>): Promise<void> {
    if (ms !== undefined) await ctx.sleep(ms);
    this.#record(key);
  }
}
const WorkerProtocol = protocol(Worker, ["work"]);
type WorkerOptions = SpawnOptions<MessagesOf<Worker>>;

/** The nodes "a" and "b", which each have a worker in the group "workers", and a node that calls them. */
class Group extends Simulation implements Disposable {
  readonly nodes: Map<string, ClusterNode> = new Map();
  readonly handled: { readonly key: string; readonly host: string }[] = [];
  readonly #log: Disposable = recordLog();

  async open(options: WorkerOptions = {}): Promise<ClusterClient> {
    for (const host of ["a", "b", "caller"]) {
      await this.start(host, async (process) => {
        const node = new ClusterNode(host, process.addr, process);
        this.nodes.set(host, node);
        await node.join(["a:7000"]);
        if (host === "caller") return;
        const record = (key: string): void => void this.handled.push({ key, host });
        const worker = new ActorSystem(process).spawn(() => new Worker(record), options);
        node.register("workers", worker, WorkerProtocol, { group: true });
      });
    }
    await this.advance(3_000);
    return new ClusterClient(this.nodes.get("caller")!);
  }

  [Symbol.dispose](): void {
    for (const host of this.running) this.crash(host);
    this.#log[Symbol.dispose]();
  }
}

function poolByKey(client: ClusterClient): ActorRef<MessagesOf<Worker>> {
  return client.pool("workers", WorkerProtocol, { routing: { key: ({ key }) => key } });
}

test("remoteAddr() with a key names the node to which a pool sends that key", async () => {
  using group = new Group({ seed: 1 });
  const client = await group.open();
  const workers = ask(poolByKey(client));
  for (let n = 0; n < 20; n++) await group.run(workers.work({ key: `${n}` }));
  assertEquals(new Set(group.handled.map(({ host }) => host)), new Set(["a", "b"]));
  for (const { key, host } of group.handled) {
    assertEquals(client.remoteAddr("workers", WorkerProtocol, { key }).node, host);
  }
});

recipeTest("a hand-over loses other nodes' tells, but none of the asks that they retry", async ({ run }) => {
  const count = 200;
  async function handledOf(way: "tells" | "asks"): Promise<number> {
    using group = new Group({ seed: 1 });
    group.setDelay([5, 10]);
    const workers = poolByKey(await group.open());
    const askAgain = await run(await blockOf("actors/clusters", "askAgain"), "askAgain", { retry, RetryError });
    // The delays of `retry` use the global timers, which must keep pace with the simulation.
    using time = new FakeTime();
    async function advance(ms: number): Promise<void> {
      await time.tickAsync(ms);
      await group.advance(ms);
    }
    const pending: Promise<unknown>[] = [];
    for (let n = 0; n < count; n++) {
      if (n === count / 2) {
        const leaving = group.nodes.get("b")!;
        leaving.unregisterActor("workers");
        pending.push(leaving.leave());
      }
      const job = { key: `${n}` };
      pending.push(way === "tells" ? tell(workers).work(job) : askAgain(() => ask(workers).work(job)));
      await advance(1);
    }
    for (let second = 0; second < 30; second++) await advance(1_000);
    await group.run(Promise.all(pending));
    await group.advance(5_000);
    return group.handled.length;
  }
  assertEquals(await handledOf("asks"), count);
  assertLess(await handledOf("tells"), count);
});

/** Sends jobs that hang to a least-busy pool, one after the other. Returns how many of ten quick jobs then fail. */
async function failuresAfter(hungJobs: number, options: WorkerOptions): Promise<number> {
  using group = new Group({ seed: 1 });
  const client = await group.open(options);
  const workers = ask(client.pool("workers", WorkerProtocol, { routing: "least-busy" }));
  for (let n = 0; n < hungJobs; n++) await group.run(assertRejects(() => workers.work({ key: "hung", ms: 3_600_000 })));
  let failures = 0;
  for (let n = 0; n < 10; n++) await group.run(workers.work({ key: "quick" }).catch(() => failures++));
  return failures;
}

function restarting(times: number): WorkerOptions {
  return { handlerTimeout: 5_000, strategy: SupervisorStrategy.restart(times, 600_000, { backoff: () => 100 }) };
}

test("a least-busy pool keeps choosing a stuck remote worker, unless a handlerTimeout restarts it", async () => {
  assertEquals(await failuresAfter(1, restarting(Infinity)), 0);
  assertGreater(await failuresAfter(1, {}), 0);
});

test("remote workers with a handlerTimeout survive an outage only if their restarts have no limit", async () => {
  assertEquals(await failuresAfter(12, restarting(Infinity)), 0);
  assertEquals(await failuresAfter(12, restarting(3)), 10);
});
