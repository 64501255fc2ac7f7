import { assertEquals, assertRejects } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../../src/testing/mod.ts";
import { NameClaims } from "../../../examples/sharding/claim.ts";
import { ActorSystem, type AddrOf, ask, type ContextOf, MethodActor, SupervisorStrategy } from "../../../mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { sampleOf } from "../../support/long.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

class Session extends MethodActor {
  readonly #host: string;
  constructor(host: string) {
    super();
    this.#host = host;
  }
  host(): string {
    return this.#host;
  }
}
const SessionProtocol = protocol(Session, ["host"]);

/** A node whose sessions claim the name "ada". */
class Claimant {
  readonly system: ActorSystem;
  readonly node: ClusterNode;
  readonly claims: NameClaims;

  constructor(process: SimulatedProcess) {
    this.system = new ActorSystem(process);
    this.node = new ClusterNode(process.host, process.addr, process);
    this.claims = new NameClaims(this.system, this.node, () => process.random.next());
  }

  spawn(): AddrOf<Session> {
    return this.system.spawn(() => new Session(this.node.id));
  }

  claim(session: AddrOf<Session> = this.spawn()): Promise<boolean> {
    return this.claims.claim("ada", session, SessionProtocol);
  }

  askOwner(): Promise<string> {
    return ask(new ClusterClient(this.node).remoteAddr("ada", SessionProtocol)).host();
  }
}

type Story = (sim: Simulation, nodes: [Claimant, Claimant, Claimant]) => Promise<void>;

/** Plays a story on the nodes a, b and c, once for each seed. */
function claimTest(name: string, story: Story, seeds = 1): void {
  test(name, async () => {
    using _log = recordLog();
    for (let seed = 1; seed <= sampleOf(seeds); seed++) {
      const sim = new Simulation({ seed, delayMs: seed % 2 === 0 ? [2, 40] : [0.2, 1] });
      const start = async (host: string): Promise<Claimant> => {
        const claimant = await sim.start(host, (process) => new Claimant(process));
        await sim.run(claimant.node.join(["a:7000"]));
        return claimant;
      };
      try {
        const nodes: Parameters<Story>[1] = [await start("a"), await start("b"), await start("c")];
        await sim.advance(2_000);
        await story(sim, nodes);
      } catch (cause) {
        throw new Error(`Seed ${seed} has failed`, { cause });
      } finally {
        for (const host of sim.running) sim.crash(host);
      }
    }
  });
}

async function countWinners(sim: Simulation, claims: readonly Promise<boolean>[]): Promise<number> {
  return (await sim.run(Promise.all(claims))).filter(Boolean).length;
}

claimTest("claim() has one winner among six rivals, which the losers can ask immediately", async (sim, nodes) => {
  const results = await sim.run(Promise.all([...nodes, ...nodes].map(async (one) => {
    return { host: one.node.id, hasWon: await one.claim(), owner: await one.askOwner() };
  })));
  const winners = results.filter(({ hasWon }) => hasWon).map(({ host }) => host);
  assertEquals(winners.length, 1);
  assertEquals([...new Set(results.map(({ owner }) => owner))], winners);
}, 20);

claimTest("claim() has one winner if a rival pauses for 2.5 s", async (sim, [a, b]) => {
  const first = a.claim();
  sim.pause("a", 2_500);
  assertEquals(await countWinners(sim, [first, b.claim()]), 1);
}, 10);

claimTest("claim() has one winner among newcomers that join through different seeds", async (sim) => {
  const d = await sim.start("d", (process) => new Claimant(process));
  const e = await sim.start("e", (process) => new Claimant(process));
  const claims = [d.node.join(["a:7000"]).then(() => d.claim()), e.node.join(["b:7000"]).then(() => e.claim())];
  assertEquals(await countWinners(sim, claims), 1);
}, 20);

claimTest("claim() takes a name immediately after its actor has ended, and then defends it", async (sim, [a, b, c]) => {
  const session = a.spawn();
  assertEquals(await sim.run(a.claim(session)), true);
  await sim.advance(2_000);
  await sim.run(a.system.stop(session));
  assertEquals({ b: await sim.run(b.claim()), c: await sim.run(c.claim()) }, { b: true, c: false });
}, 10);

claimTest("claim() says yes again to an actor that has restarted", async (sim, [a]) => {
  const answers: boolean[] = [];
  class Owner extends MethodActor {
    override async started(ctx: ContextOf<Owner>): Promise<void> {
      answers.push(await a.claims.claim("ada", ctx.address, protocol(Owner, ["fail"])));
    }
    fail(): void {
      throw new Error("Failed on purpose");
    }
  }
  a.system.spawn(() => new Owner(), { strategy: SupervisorStrategy.restart(1, 1_000) }).trySend({ type: "fail" });
  await sim.advance(1_000);
  assertEquals(answers, [true, true]);
});

claimTest(
  "claim() waits until a silent owner is down, so each side of a partition has a winner",
  async (sim, [a, b]) => {
    assertEquals(await sim.run(a.claim()), true);
    sim.partition(["a"], ["b", "c"]);
    assertEquals(await sim.run(b.claim()), true);
    assertEquals(b.node.members.find(({ id }) => id === "a")?.status, "down");
  },
);

claimTest("claim() names a member that does not take part, and registers nothing", async (sim, [a]) => {
  await sim.start("bare", (process) => new ClusterNode("bare", process.addr, process).join(["a:7000"]));
  await assertRejects(() => sim.run(a.claim()), Error, ": bare");
  assertEquals(a.node.lookupActor("ada"), undefined);
});

claimTest("claim() rejects an invalid name, and on a node that has left", async (sim, [a]) => {
  await assertRejects(() => a.claims.claim("", a.spawn(), SessionProtocol), TypeError);
  await sim.run(a.node.leave());
  await assertRejects(() => sim.run(a.claim()), Error, "this node has left");
});

claimTest("claim() answers no for an actor that ends during its claim", async (sim, [a, b]) => {
  const session = a.spawn();
  const [hasName] = await sim.run(Promise.all([a.claim(session), a.system.stop(session)]));
  assertEquals({ hasName, rivalWins: await sim.run(b.claim()) }, { hasName: false, rivalWins: true });
});
