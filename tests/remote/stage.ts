// A server and its client, or the nodes of a cluster, in virtual time.

import { ActorSystem, type AnyMessage } from "../../mod.ts";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { type Protocol, RemoteClient, RemoteServer, type Transport } from "../../remote/mod.ts";

type Sleep = (ms: number) => Promise<void>;

/** An actor on the host "server", and a client on the host "client". */
export interface Served {
  readonly sim: Simulation;
  readonly system: ActorSystem;
  readonly server: RemoteServer;
  readonly client: RemoteClient;
}

export interface ServeOptions {
  readonly bind?: object;
  readonly connect?: object;
  readonly spawn?: object;
  readonly wrap?: (transport: Transport) => Transport;
}

/** Serves the actor under the name "main". */
export async function serve<M extends AnyMessage>(
  create: (sleep: Sleep) => object,
  protocol: Protocol<M>,
  { bind, connect, spawn, wrap = (transport) => transport }: ServeOptions = {},
): Promise<Served> {
  const sim = new Simulation({ seed: 1, delayMs: [1, 5] });
  const there = await sim.start("server", (process) => process);
  const here = await sim.start("client", (process) => process);
  const sleep: Sleep = (ms) => new Promise((resolve) => there.clock.schedule(ms, resolve));
  const system = new ActorSystem({ ...there, onUnobservedFailure: () => {} });
  const server = await sim.run(RemoteServer.bind(there.addr, { ...there, ...bind, transport: wrap(there.transport) }));
  server.register("main", system.spawn(() => create(sleep) as never, spawn) as never, protocol);
  const client = await sim.run(
    RemoteClient.connect(there.addr, { ...here, ...connect, transport: wrap(here.transport) }),
  );
  return { sim, system, server, client };
}

export interface Host {
  readonly system: ActorSystem;
  readonly node: ClusterNode;
  readonly client: ClusterClient;
  readonly sleep: Sleep;
}

/** Starts a node that joins through the host "a". */
export function startNode(sim: Simulation, name: string, setUp?: (host: Host) => void): Promise<Host> {
  return sim.start(name, async (process) => {
    const node = new ClusterNode(name, process.addr, process);
    const sleep: Sleep = (ms) => new Promise((resolve) => process.clock.schedule(ms, resolve));
    const system = new ActorSystem({ ...process, onUnobservedFailure: () => {} });
    const host = { system, node, client: new ClusterClient(node), sleep };
    setUp?.(host);
    await node.join(["a:7000"]);
    return host;
  });
}

/** A stream that records how far it was read, and why it was cancelled. */
export class Source<T> {
  readonly stream: ReadableStream<T>;
  pulled = 0;
  isCancelled = false;
  reason: unknown;

  constructor(chunk: (n: number) => T | Promise<T>, count?: number) {
    this.stream = new ReadableStream<T>(
      {
        pull: async (to) => this.pulled !== count ? to.enqueue(await chunk(this.pulled++)) : to.close(),
        cancel: (reason) => {
          this.isCancelled = true;
          this.reason = reason;
        },
      },
      { highWaterMark: 0 },
    );
  }
}

/** Reads a stream to its end or its error. */
export async function drain<T>(stream: ReadableStream<T>): Promise<{ chunks: T[]; error?: Error }> {
  const chunks: T[] = [];
  try {
    for await (const chunk of stream) chunks.push(chunk);
    return { chunks };
  } catch (error) {
    return { chunks, error: error as Error };
  }
}
