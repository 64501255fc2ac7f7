// The page on clusters reaches a client's socket from any replica, through a name.

import { assertEquals } from "@std/assert";
import { ActorSystem, MessageError } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { protocol } from "@cinema/cinema/remote";
import { Simulation } from "@cinema/cinema/testing";
import { needs } from "../support/permissions.ts";
import { blockOf, type RecipeContext, recipeTest } from "./recipes.ts";

needs("read");

const HOSTS = ["one", "two", "three"];

/** The server's end of a socket. */
class FakeSocket extends EventTarget {
  isOpen = true;
  readonly #received: string[];

  constructor(received: string[]) {
    super();
    this.#received = received;
  }

  send(text: string): void {
    if (this.isOpen) this.#received.push(text);
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.dispatchEvent(new Event("close"));
  }
}

interface Replica {
  readonly system: ActorSystem;
  readonly node: ClusterNode;
  accept(id: string, socket: FakeSocket): void;
  sendCommand(id: string, text: string): Promise<void>;
}

/** Starts three replicas that run the page's code. */
async function startReplicas({ run }: RecipeContext) {
  const sim = new Simulation({ seed: 1 });
  const code = await blockOf("actors/clusters", "sendCommand");
  const clock = await sim.start("clients", (process) => process.clock);
  const sleep = (ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));
  /** The page's `askAgain`, in virtual time. */
  async function askAgain<T>(ask: () => Promise<T>): Promise<T> {
    for (let attempt = 1;; attempt++) {
      try {
        return await ask();
      } catch (error) {
        if (attempt === 10 || !(error instanceof MessageError) || error.outcome !== "not-delivered") throw error;
        await sleep(Math.min(5_000, 50 * 2 ** attempt));
      }
    }
  }
  async function start(host: string): Promise<Replica> {
    const { system, node } = await sim.start(host, (process) => ({
      system: new ActorSystem(process),
      node: new ClusterNode(host, process.addr, process),
    }));
    const scope = { system, node, protocol, ClusterClient, askAgain };
    const recipe = await run(code, "{ accept, sendCommand }", scope);
    await sim.run(node.join(HOSTS.map((seed) => `${seed}:7000`), { firstAfter: 1_000 }));
    return { system, node, ...recipe };
  }
  const replicas: Replica[] = [];
  for (const host of HOSTS) replicas.push(await start(host));
  return { sim, sleep, start, replicas };
}

recipeTest("no command to a client fails in a rolling deployment", async (test) => {
  const { sim, sleep, start, replicas } = await startReplicas(test);
  const serving = new Set(replicas);
  let picks = 0;
  const pick = () => [...serving][picks++ % serving.size]!;
  const ids = Array.from({ length: 11 }, (_, n) => `${n}`);
  const received: string[] = [];
  function connect(id: string): void {
    const socket = new FakeSocket(received);
    socket.addEventListener("close", () => sleep(200).then(() => connect(id)));
    pick().accept(id, socket);
  }
  ids.forEach(connect);

  const sent: string[] = [];
  const failures: string[] = [];
  const pending = new Map<Replica, Promise<unknown>[]>();
  let isSending = true;
  const traffic = (async () => {
    for (; isSending; await sleep(5)) {
      const replica = pick();
      const text = `${sent.length}`;
      const result = replica.sendCommand(ids[sent.push(text) % ids.length]!, text);
      if (!pending.has(replica)) pending.set(replica, []);
      pending.get(replica)!.push(result.catch((error) => failures.push(`${error}`)));
    }
  })();
  for (const [at, old] of replicas.entries()) {
    await sim.advance(1_000);
    // An HTTP server finishes its requests before its process stops.
    serving.delete(old);
    await sim.run(Promise.all(pending.get(old)!).then(() => old.system.shutdown()).then(() => old.node.leave()));
    sim.crash(HOSTS[at]!);
    serving.add(await start(HOSTS[at]!));
  }
  isSending = false;
  await sim.run(traffic.then(() => Promise.all([...pending.values()].flat())));
  assertEquals({ failures, received: received.toSorted() }, { failures: [], received: sent.toSorted() });
});

recipeTest("a client's new socket takes the name from a dead one, on the same replica or another", async (test) => {
  const { sim, replicas } = await startReplicas(test);
  const received: string[][] = [];
  for (const [turn, at] of [0, 0, 1].entries()) {
    received.push([]);
    replicas[at]!.accept("ada", new FakeSocket(received[turn]!));
    await sim.advance(50);
    await sim.run(replicas[2]!.sendCommand("ada", `${turn}`));
    await sim.advance(2_000);
  }
  assertEquals(received, [["0"], ["1"], ["2"]]);
});
