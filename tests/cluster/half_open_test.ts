// A node whose connections stay open and carry nothing: its host has vanished without a word, or something on the way
// drops what belongs to them.

import { assertEquals, assertInstanceOf, assertRejects } from "@std/assert";
import { ClusterClient, type ClusterEvent, ClusterNode, NoActorError, NodeDownError } from "../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../src/testing/mod.ts";
import { Actor, ActorSystem, AskTimeoutError, type Context, type Terminated } from "../../mod.ts";
import { ConnectionLostError } from "../../remote/mod.ts";
import { isUp, membersOf } from "../support/cluster_nodes.ts";
import { Desk, type DeskMessage, DeskProtocol, Gates } from "../support/desk.ts";

/** What a test has of a process. */
interface Host {
  readonly node: ClusterNode;
  readonly system: ActorSystem;
  readonly events: ClusterEvent[];
}

/** A node with a desk under the name of its host. */
async function serve(process: SimulatedProcess): Promise<Host> {
  const system = new ActorSystem(process);
  const node = new ClusterNode(process.host, process.addr, process);
  const events: ClusterEvent[] = [];
  const record = async () => {
    for await (const event of node.events) events.push(event);
  };
  record();
  node.register(process.host, system.spawn(() => new Desk([], new Gates())), DeskProtocol);
  await node.join(["a:7000"]);
  return { node, system, events };
}

async function start(...names: string[]): Promise<{ sim: Simulation; hosts: Host[] }> {
  const sim = new Simulation({ seed: 11 });
  const hosts: Host[] = [];
  for (const name of names) hosts.push(await sim.start(name, serve));
  await sim.until(() => hosts.every(({ node }) => node.members.filter(isUp).length === names.length));
  for (const { node } of hosts) for (const name of names) await sim.run(node.waitForActor(name));
  return { sim, hosts };
}

function ask(node: ClusterNode, name: string, message: DeskMessage, timeout = 60_000): Promise<unknown> {
  return new ClusterClient(node).remoteAddr(name, DeskProtocol).send(message, { timeout });
}

Deno.test("a dead node with half-open connections is marked down, and asks to it fail with typed errors", async () => {
  const { sim, hosts: [a, b] } = await start("a", "b", "c");
  const ends: string[] = [];
  class Watcher extends Actor {
    override started(ctx: Context<never>): void {
      ctx.watch(new ClusterClient(a!.node).remoteAddr("c", DeskProtocol));
    }
    override terminated({ reason }: Terminated): void {
      ends.push(reason);
    }
  }
  a!.system.spawn(() => new Watcher());
  const inFlight = assertRejects(() => ask(a!.node, "c", { type: "wait", gate: "never" }), ConnectionLostError);
  await sim.advance(100);
  sim.crash("c", { isFast: false });
  // Nobody can tell yet that this one will not arrive.
  const next = assertRejects(() => ask(a!.node, "c", { type: "echo", text: "next" }), ConnectionLostError);
  await sim.until(() => [a!, b!].every(({ node }) => membersOf(node).join() === "a up,b up,c down"));
  for (const { outcome, cause } of [await inFlight, await next]) {
    assertEquals(outcome, "unknown");
    assertInstanceOf(cause, NodeDownError);
  }
  for (const { events } of [a!, b!]) {
    const statuses = events.flatMap((event) => "member" in event && event.member.id === "c" ? [event.kind] : []);
    assertEquals(statuses.slice(-2), ["suspect", "down"]);
  }
  assertEquals(ends, ["node-down"]);
  await assertRejects(() => ask(a!.node, "c", { type: "echo", text: "late" }), NoActorError);
});

Deno.test("a member is not suspected over a broken link while other nodes can reach it", async () => {
  const { sim, hosts } = await start("a", "b", "c", "d");
  const [a, b] = hosts;
  for (const [host, name] of [[a!, "c"], [b!, "d"]] as const) {
    assertEquals(await sim.run(ask(host.node, name, { type: "echo", text: "well" })), "well");
  }
  const marks = hosts.map(({ events }) => events.length);
  const faults = [sim.partition(["a"], ["c"], { isOneWay: true }), sim.partition(["d"], ["b"], { isOneWay: true })];
  const failures = [ask(a!.node, "c", { type: "echo", text: "lost on the way there" }, 5_000)];
  failures.push(ask(b!.node, "d", { type: "echo", text: "lost on the way back" }, 5_000));
  for (const failure of failures) {
    assertEquals((await assertRejects(() => sim.run(failure), AskTimeoutError)).outcome, "unknown");
  }
  assertEquals(hosts.map(({ events }, i) => events.slice(marks[i])), hosts.map(() => []));
  for (const fault of faults) fault.heal();
  for (const [host, name] of [[a!, "c"], [b!, "d"]] as const) {
    assertEquals(await sim.run(ask(host.node, name, { type: "echo", text: "again" })), "again");
  }
});
