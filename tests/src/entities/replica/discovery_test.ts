import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Discovery, type DiscoveryOptions } from "../../../../src/entities/replica/discovery.ts";
import { newReplicaName } from "../../../../cluster/node/replica_names.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, type LogRecord, setLogger } from "../../../../mod.ts";
import { Entities, MemoryStore, StoreError } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/manual_clock.ts";

/** A replica with a lease, as the node under test sees it. */
interface Other {
  readonly id: string;
  addr: string;
  status: "up" | "suspect" | "down";
  accepts: boolean;
  readonly isBusy?: boolean;
  /** Whether the node has never heard of it by gossip. */
  readonly isUnknown?: boolean;
  /** When it last renewed its lease, if it has stopped doing so. */
  readonly heardAt?: number;
}

const withPort = (n: number, fields?: Partial<Other>): Other => {
  return { id: `replica-${n}`, addr: `10.0.0.${n}:7000`, status: "up", accepts: true, ...fields };
};
const portless = (n: number, fields?: Partial<Other>): Other => {
  return withPort(n, { id: `replica-${n}.invalid`, addr: `replica-${n}.invalid:1`, ...fields });
};

/** The discovery of the first of some replicas. */
function discover(...members: Other[]) {
  const clock = new ManualClock();
  const seen = { logged: [] as LogRecord[], ended: [] as string[], probes: 0, joins: [] as string[] };
  let currentSeeds: string[] = [];
  setLogger((record) => seen.logged.push(record));
  const holders = () => members.map(({ id, addr, heardAt = clock.now() }) => ({ name: id, addr, heardAt }));
  const discovery = new Discovery({
    clock,
    node: {
      ...members[0],
      members: members.filter(({ isUnknown }) => !isUnknown),
      join: (seeds: string[]) => Promise.resolve(seen.joins.push(...currentSeeds = seeds)),
    },
    table: {
      name: "the store",
      replicas: () => {
        const now = clock.now();
        return Promise.resolve({ now, holders: holders().filter(({ heardAt }) => now - heardAt < 10_000) });
      },
      endLease: ({ name }: { name: string }) => Promise.resolve(seen.ended.push(name)),
    },
    async greet(addr: string, signal: AbortSignal) {
      const { accepts, isBusy } = members.find((member) => member.addr === addr)!;
      if (isBusy || !accepts) await new Promise((_, reject) => signal.addEventListener("abort", reject));
    },
    transport: {
      connect({ hostname }: { hostname: string }) {
        seen.probes++;
        const { accepts } = members.find(({ addr }) => addr.startsWith(hostname))!;
        return accepts ? Promise.resolve({ close() {} }) : Promise.reject(new Error("No answer"));
      },
    },
  } as unknown as DiscoveryOptions);
  return {
    seen,
    clock,
    currentSeeds: () => currentSeeds,
    keepLooking: () => discovery.keepLooking(),
    joinAll: (ms = 11_000) => Promise.all([discovery.joinAll(), clock.advance(ms)]),
    [Symbol.dispose]() {
      discovery[Symbol.dispose]();
      setLogger(undefined);
    },
  };
}

const REFUSALS: readonly [string, Other[], string][] = [
  ["behind a firewall", [withPort(1), withPort(2, { status: "down" })], "pass { listen: false }"],
  ["that only a third one reaches", [withPort(1), withPort(2, { accepts: false }), portless(3)], "{ listen: false }"],
  [
    "that has no tunnel",
    [portless(1), withPort(2, { accepts: false }), withPort(3)],
    "does not answer through the database",
  ],
];

for (const [what, members, remedy] of REFUSALS) {
  Deno.test(`A replica does not start beside one ${what}`, { permissions: "none" }, async () => {
    using replica = discover(...members);
    const { message } = await assertRejects(replica.joinAll, StoreError, "a replica at 10.0.0.2:7000 uses it");
    assertStringIncludes(message, remedy);
  });
}

Deno.test("A starting replica waits for a busy one that has no port", { permissions: "none" }, async () => {
  const busy = portless(2, { status: "suspect", accepts: false });
  using replica = discover(portless(1), busy);
  replica.clock.schedule(10_000, () => busy.status = "up");
  await replica.joinAll();
  assertEquals([replica.seen.joins[0], replica.seen.probes], [busy.addr, 0]);
});

Deno.test("A replica keeps its seeds until the store lists none of them", { permissions: "none" }, async () => {
  const other = withPort(2, { status: "down" });
  using replica = discover(withPort(1), other);
  replica.clock.schedule(1_000, () => other.status = "up");
  await replica.joinAll();
  replica.keepLooking();
  await replica.clock.advance(60_000);
  // In an outage of the store, only a seed leads to a replica that restarts at its address.
  assertEquals(replica.currentSeeds(), [other.addr]);
  other.addr = withPort(3).addr;
  await replica.clock.advance(60_000);
  assertEquals(replica.currentSeeds(), []);
});

Deno.test("A starting replica waits for a busy one that has a port", { permissions: "none" }, async () => {
  const busy = withPort(2, { status: "down", isBusy: true });
  using replica = discover(withPort(1), busy);
  replica.clock.schedule(55_000, () => busy.status = "up");
  await replica.joinAll(57_000);
});

Deno.test("Startup fails and names a replica that is busy for a minute", { permissions: "none" }, async () => {
  using replica = discover(withPort(1), withPort(2, { status: "down", isBusy: true }));
  await assertRejects(() => replica.joinAll(62_000), StoreError, '"replica-2", which seems to be busy');
});

Deno.test("A replica is not logged as cut off while it may still be joining", { permissions: "none" }, async () => {
  using replica = discover(withPort(1), withPort(2, { isUnknown: true }));
  replica.keepLooking();
  for (const logged of [0, 1]) {
    await replica.clock.advance(70_000);
    assertEquals(replica.seen.logged.length, logged);
  }
});

Deno.test("A joining replica is not reported as outside the cluster", { permissions: "none" }, async () => {
  const [sim, store, reported] = [new Simulation({ seed: 1 }), new MemoryStore(), [] as unknown[]];
  for (const host of ["a", "b"]) {
    await sim.start(host, async (process) => {
      const node = new ClusterNode(newReplicaName({ hasPort: true }), process.addr, process);
      await node.join([]);
      const system = new ActorSystem({ ...process, onUnobservedFailure: ({ error }) => void reported.push(error) });
      await Entities.open(system, { store: process.reach(store), node });
    });
  }
  await sim.advance(65_000);
  assertEquals(reported, []);
  await sim.advance(10_000);
  assertStringIncludes(`${reported}`, "Nodes outside this cluster");
});

Deno.test("Members are probed once, and only if a replica has no port", { permissions: "none" }, async () => {
  for (const [other, probes] of [[withPort(2), 0], [portless(2), 1]] as const) {
    using replica = discover(withPort(1), other);
    await replica.joinAll();
    replica.keepLooking();
    await replica.clock.advance(60_000);
    assertEquals(replica.seen, { logged: [], ended: [], probes, joins: [] });
  }
});

Deno.test("A silent replica's lease ends early only if it can be probed", { permissions: "none" }, async () => {
  for (const [own, other] of [[withPort, withPort], [withPort, portless], [portless, withPort]] as const) {
    using replica = discover(own(1), other(2, { status: "down", accepts: false, heardAt: 0 }));
    await replica.joinAll();
    assertEquals(replica.seen.ended.length > 0, own === other);
  }
});

Deno.test("A replica that stays cut off from a running one logs the remedy once", { permissions: "none" }, async () => {
  const other = withPort(2);
  using replica = discover(withPort(1), other, withPort(3, { status: "down", heardAt: 6_000 }));
  replica.keepLooking();
  for (const status of ["down", "up", "down", "suspect", "suspect"] as const) {
    other.status = status;
    await replica.clock.advance(10_000);
  }
  assertEquals(replica.seen.logged.length, 0);
  other.status = "down";
  await replica.clock.advance(60_000);
  assertEquals(replica.seen.logged.map(({ code, subject }) => [code, subject]), [["replica-unreachable", other.id]]);
  assertStringIncludes(replica.seen.logged[0]!.message, "pass { listen: false }");
});
