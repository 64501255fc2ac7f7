import { assert, assertEquals, assertLess, assertRejects } from "@std/assert";
import { Actor, ActorSystem, type Message, MessageError } from "../../../../mod.ts";
import { ClusterClient, ClusterNode } from "../../../../cluster/mod.ts";
import { type SimulatedProcess, Simulation, SimulationError } from "../../../../src/testing/mod.ts";
import { ConnectionLostError, json, protocol } from "../../../../remote/mod.ts";
import { DurableActor, Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { isUp, membersOf } from "../../../support/cluster_nodes.ts";

interface Add extends Message<number> {
  type: "add";
  n: number;
}
interface Echo extends Message<string> {
  type: "echo";
  text: string;
}
const EchoProtocol = protocol<Echo>({ echo: { name: "Echo", request: json(), reply: json() } });

class Echoer extends Actor<Echo> {
  echo({ text }: Echo): string {
    return text;
  }
}

/** The program of the hosts: a node with an actor under the name of its host. */
async function serve(process: SimulatedProcess): Promise<ClusterNode> {
  const system = new ActorSystem(process);
  const node = new ClusterNode(process.host, process.addr, process);
  node.register(process.host, system.spawn(() => new Echoer()), EchoProtocol);
  await node.join(["a:7000"]);
  return node;
}

async function cluster(seed: number): Promise<{ sim: Simulation; nodes: ClusterNode[] }> {
  const sim = new Simulation({ seed });
  const nodes: ClusterNode[] = [];
  for (const host of ["a", "b", "c"]) nodes.push(await sim.start(host, serve));
  await sim.until(() => nodes.every(({ members }) => members.filter(isUp).length === 3));
  return { sim, nodes };
}

function ask(sim: Simulation, node: ClusterNode, name: string, timeout = 5_000): Promise<string> {
  return sim.run(
    new ClusterClient(node).remoteAddr(name, EchoProtocol).send({ type: "echo", text: name }, { timeout }),
  );
}

Deno.test("Simulation runs a cluster in which a crashed host is detected and can restart", async () => {
  const { sim, nodes: [a] } = await cluster(1);
  await sim.run(a!.waitForActor("b"));
  assertEquals(await ask(sim, a!, "b"), "b");
  const asked = assertRejects(() => ask(sim, a!, "b"), ConnectionLostError);
  sim.crash("b");
  await asked;
  assertLess(await sim.until(() => membersOf(a!).includes("b down")), 1_000);
  assertEquals(sim.running, ["a", "c"]);
  await sim.start("b", serve);
  await sim.run(a!.waitForActor("b"));
  assertEquals(await ask(sim, a!, "b"), "b");
  assert(sim.trace().includes("b dies"));
});

Deno.test("a simulated partition splits a cluster, a short pause does not, and both heal", async () => {
  const { sim, nodes: [a, b, c] } = await cluster(2);
  const fault = sim.partition(["a"], ["b", "c"]);
  await sim.until(() => membersOf(a!).join() === "a up,b down,c down");
  await sim.until(() => membersOf(b!).join() === "a down,b up,c up");
  fault.heal();
  const isOne = () => [a!, b!, c!].every((node) => membersOf(node).join() === "a up,b up,c up");
  await sim.until(isOne);
  await sim.run(a!.waitForActor("c"));
  sim.pause("c", 1_000);
  await sim.advance(200);
  const asked = ask(sim, a!, "c");
  assertEquals(await asked, "c");
  await sim.advance(10_000);
  assert(isOne());
  sim.forgetConnections(["a"], ["b", "c"]);
  await sim.advance(5_000);
  assertEquals(await ask(sim, a!, "b"), "b");
  sim.crash("c", { isFast: false });
  await sim.until(() => membersOf(a!).includes("c down"));
});

Deno.test("Simulation is deterministic per seed, and a timed-out until() reports the seed", async () => {
  const times = async (seed: number) => {
    const { sim, nodes } = await cluster(seed);
    sim.crash("c");
    await sim.until(() => membersOf(nodes[0]!).includes("c down"));
    return sim.now;
  };
  assertEquals(await times(3), await times(3));
  assert(await times(3) !== await times(4));
  const { sim } = await cluster(5);
  const error = await assertRejects(() => sim.until(() => false, 100), SimulationError);
  assertEquals(error.seed, 5);
});

const Counters = entity<Add>("counter");
class Counter extends DurableActor<Add, { total: number }> {
  add({ n }: Add): number {
    return this.state.total += n;
  }
}

Deno.test("simulated durable actors recover after a crash, and their store can be partitioned", async () => {
  const sim = new Simulation({ seed: 6 });
  const store = new MemoryStore();
  const count = async (process: SimulatedProcess) => {
    const entities = await Entities.open(new ActorSystem(process), { store: process.reach(store) });
    entities.host(Counters, () => new Counter({ total: 0 }));
    return entities.at(Counters, "visits");
  };
  const first = await sim.start("one", count);
  assertEquals(await sim.run(first.send({ type: "add", n: 1 })), 1);
  sim.crash("one");
  const second = await sim.start("one", count);
  assertEquals(await sim.run(second.send({ type: "add", n: 1 })), 2);
  const fault = sim.partition(["one"], ["store"]);
  const cut = second.send({ type: "add", n: 1 });
  await sim.advance(2_000);
  fault.heal();
  assertEquals(await sim.run(cut), 3);
  sim.partition(["one"], ["store"]);
  const { outcome } = await assertRejects(() => sim.run(second.send({ type: "add", n: 1 })), MessageError);
  assertEquals(outcome, "unknown");
});

Deno.test("a timer that fell due during a simulated pause can still be cancelled on resume", async () => {
  const sim = new Simulation();
  const fired: string[] = [];
  await sim.start("one", ({ clock }) => {
    const second = clock.schedule(200, () => fired.push("second"));
    clock.schedule(100, () => {
      fired.push("first");
      second.cancel();
    });
  });
  sim.pause("one", 1_000);
  await sim.advance(2_000);
  assertEquals(fired, ["first"]);
});

Deno.test("Simulation throws RangeError for a duration given as a string", async () => {
  const sim = new Simulation();
  await assertRejects(() => sim.advance("100" as never), RangeError, "not a string");
  await assertRejects(() => sim.until(() => false, "100" as never), RangeError, "not a string");
  assertEquals(sim.now, 0);
});
