// Which changes make the pool of a group resolve its members again.

import { assertEquals, assertGreater, assertRejects } from "@std/assert";
import { ActorSystem, ask, type ContextOf, MethodActor, SupervisorStrategy, tell } from "../../../mod.ts";
import { ANNOUNCED_NAMES_MAX } from "../../../cluster/directory/limits.ts";
import { ClusterClient, ClusterNode, NoActorError } from "../../../cluster/mod.ts";
import { engineOf } from "../../../cluster/node/cluster_node.ts";
import { GroupVersions } from "../../../cluster/node/group_versions.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

class Worker extends MethodActor {
  who(_: object, ctx: ContextOf<Worker>): string {
    return ctx.id;
  }
  fail(): void {
    throw new Error("A bad job");
  }
  hang(): Promise<void> {
    return new Promise(() => {});
  }
}
const Working = protocol(Worker, ["who"]);

/** Starts a group with one worker on node a and two on node b, and a pool on node a that has been used. */
async function startGroup() {
  const sim = new Simulation({ seed: 1 });
  const start = (host: string) =>
    sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      const system = new ActorSystem(process);
      await node.join(["a:7000"]);
      const add = (name: string, group = "workers") => {
        const worker = system.spawn(() => new Worker(), { name, stopTimeout: 60_000 });
        node.register(group, worker, Working, { group: true });
        return worker;
      };
      return { node, system, add };
    });
  const a = await start("a");
  const b = await start("b");
  const workers = { a1: a.add("a1"), b1: b.add("b1"), b2: b.add("b2") };
  await sim.advance(1_000);
  const pool = ask(new ClusterClient(a.node).pool("workers", Working));
  const reached = async () => {
    const ids = await sim.run(Promise.all(Array.from({ length: 6 }, () => pool.who())));
    return [...new Set(ids)].sort();
  };
  // The first replies bring the announcements of the group, which count as changes.
  await reached();
  await reached();
  return { sim, a, b, workers, pool, reached };
}

/** Counts how often a node looks the group up in its directory from now on. */
function countLookups(node: ClusterNode): () => number {
  const { core } = engineOf(node);
  const hosts = core.hosts.bind(core);
  let count = 0;
  core.hosts = (name) => {
    if (name.startsWith("workers")) count++;
    return hosts(name);
  };
  return () => count;
}

test("a group's pool does not look at its members when other names come and go", async () => {
  const { sim, a, b, reached } = await startGroup();
  const lookups = countLookups(a.node);
  for (const { add, system } of [a, b]) {
    const session = add("session", "sessions");
    await reached();
    await sim.advance(500);
    await sim.run(system.stop(session));
    await sim.advance(500);
    assertEquals({ reached: await reached(), lookups: lookups() }, { reached: ["/a1", "/b1", "/b2"], lookups: 0 });
  }
});

test("a group's pool skips a member in a backoff without looking at its members again", async () => {
  using _log = recordLog();
  const { sim, a, b, reached } = await startGroup();
  const strategy = SupervisorStrategy.restart(1, 60_000, { backoff: 10_000 });
  const flaky = b.system.spawn(() => new Worker(), { name: "b3", strategy });
  b.node.register("workers", flaky, Working, { group: true });
  await sim.advance(1_000);
  await reached();
  await reached();
  const lookups = countLookups(a.node);
  await tell(flaky).fail();
  await sim.advance(2_000);
  assertEquals(await reached(), ["/a1", "/b1", "/b2"]);
  await sim.advance(10_000);
  assertEquals({ reached: await reached(), lookups: lookups() }, { reached: ["/a1", "/b1", "/b2", "/b3"], lookups: 0 });
});

test("a group's pool notices a member that joins, is replaced or is stopping", async () => {
  const { sim, a, b, workers, reached } = await startGroup();
  a.add("a2");
  assertEquals(await reached(), ["/a1", "/a2", "/b1", "/b2"]);
  a.node.unregisterActor("workers", workers.a1);
  a.add("a3");
  assertEquals(await reached(), ["/a2", "/a3", "/b1", "/b2"]);
  await tell(workers.b2).hang();
  const stopped = b.system.stop(workers.b2, { drain: true, timeout: 10_000 });
  await sim.advance(1_000);
  assertEquals(await reached(), ["/a2", "/a3", "/b1"]);
  using _log = recordLog();
  await sim.run(stopped);
});

test("a group's pool skips a member for as long as an announcement says that it has gone", async () => {
  const { a, b, reached } = await startGroup();
  const { core } = engineOf(b.node);
  // The announcement travels ahead of the next reply, and the directory stays as it is.
  core.announcements.ended(core.hosts("workers").find(({ node }) => node === "b")!, "stopped");
  await reached();
  assertEquals(await reached(), ["/a1", "/b2"]);
  for (let n = 0; n < ANNOUNCED_NAMES_MAX; n++) a.add(`session-${n}`, `session-${n}`);
  assertEquals(await reached(), ["/a1", "/b1", "/b2"]);
});

test("a group's pool resolves its members again when a node turns suspect, and when it answers again", async () => {
  using _log = recordLog();
  const { sim, a, reached } = await startGroup();
  const partition = sim.partition(["a"], ["b"]);
  while (engineOf(a.node).core.member("b")!.status === "up") await sim.advance(100);
  const lookups = countLookups(a.node);
  assertEquals(await reached(), ["/a1"]);
  assertGreater(lookups(), 0);
  partition.heal();
  await sim.until(() => engineOf(a.node).core.member("b")!.status === "up");
  assertEquals(await reached(), ["/a1", "/b1", "/b2"]);
});

test("a group's pool reaches no member after its own node has left, even if it was used meanwhile", async () => {
  const { sim, a, pool } = await startGroup();
  const left = a.node.leave();
  await sim.run(Promise.allSettled([left, pool.who(), pool.who(), pool.who()]));
  for (let n = 0; n < 3; n++) await assertRejects(() => sim.run(pool.who()), NoActorError);
});

test("GroupVersions keeps a group's version for a second pool, and stores nothing for an empty group", () => {
  const versions = new GroupVersions();
  const members = [{ name: "workers", node: "a", uid: 1, actorType: "", entryUid: 0, addedIn: 1 }];
  versions.add("workers", members, 1);
  versions.add("workers", members, 2);
  versions.add("empty", [], 3);
  assertEquals({ workers: versions.get("workers"), empty: versions.get("empty") }, { workers: 1, empty: undefined });
});
