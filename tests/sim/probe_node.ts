/**
 * A simulated node without a store, whose actors reply with their identity. It runs on any release of the library.
 * @module
 */

import type * as Cluster from "../../cluster/mod.ts";
import type { SimulatedProcess } from "../../src/testing/mod.ts";
import type * as Core from "../../mod.ts";
import type * as Durable from "../../src/durable/mod.ts";

/** The exports of one release. */
export type Library = typeof Core & typeof Cluster & typeof Durable;

/** Imports the library from the root folder of a checkout. */
export async function libraryAt(root: URL): Promise<Library> {
  const entries = ["mod.ts", "cluster/mod.ts", "src/durable/mod.ts"].map((path) => import(new URL(path, root).href));
  return Object.assign({}, ...await Promise.all(entries));
}

/** Keys such as `"slow0"`. */
export function numbered(prefix: string, length: number): string[] {
  return Array.from({ length }, (_, n) => `${prefix}${n}`);
}

/** The singletons are never idle. Each keeps sending itself a message, or keeps a long poll open. */
export const SINGLETONS: readonly string[] = [...numbered("loop", 3), ...numbered("poll", 3)];

/** These keep sending themselves a message too, so they are never idle. */
const BUSY_KEYS: readonly string[] = numbered("loop by key", 4);

/** A slow key replies after 3 s. A sticky key has only one caller. */
export const KEYS: readonly string[] = [
  ...numbered("plain", 8),
  ...numbered("slow", 4),
  ...numbered("sticky", 6),
  ...BUSY_KEYS,
  ...SINGLETONS,
];

export interface ProbeNode {
  readonly node: Cluster.ClusterNode;
  readonly entities: Durable.Entities;
  /** The actors that have started on this node, and have not ended. */
  readonly running: ReadonlySet<{ readonly key: string }>;
  /** Joins the cluster, and retries until that succeeds. */
  join(seeds: readonly string[]): Promise<void>;
  host(): void;
  /** Returns the identity of the actor that this node reaches for a key. */
  identify(key: string): Promise<string>;
  /** Whether both `locate` and `running` find a key. */
  finds(key: string): Promise<boolean>;
}

export async function openProbeNode(library: Library, process: SimulatedProcess): Promise<ProbeNode> {
  const { ActorSystem, ask, ClusterNode, Entities, entity, LateReply, MethodActor } = library;
  const sleep = (ms: number) => new Promise<void>((resolve) => process.clock.schedule(ms, resolve));
  const running = new Set<Probe>();
  let lastActor = 0;

  class Probe extends MethodActor {
    readonly key: string;
    readonly #id = `${process.host}#${++lastActor}`;

    constructor(key: string) {
      super();
      this.key = key;
    }
    override started(ctx: Core.ContextOf<Probe>): void {
      running.add(this);
      ctx.address.closed.then(() => running.delete(this));
      if (this.key.startsWith("loop")) ctx.address.trySend({ type: "loop" });
      if (this.key.startsWith("poll")) ctx.address.trySend({ type: "poll" });
    }
    async loop(_: object, ctx: Core.ContextOf<Probe>): Promise<void> {
      await sleep(300);
      ctx.address.trySend({ type: "loop" });
    }
    poll(_: object, ctx: Core.ContextOf<Probe>): void {
      ctx.pipeToSelf(sleep(2_000), () => ({ type: "poll" }));
    }
    identify(): string | Core.LateReply<string> {
      if (!this.key.startsWith("slow")) return this.#id;
      const reply = new LateReply<string>();
      process.clock.schedule(3_000, () => reply.resolve(this.#id));
      return reply;
    }
  }

  const Probes = entity<Probe>("probe");
  // Another release cannot tell that the simulated transport opens no socket.
  const node = new ClusterNode(process.host, process.addr, { ...process, insecure: true });
  const entities = await Entities.open(new ActorSystem(process), { node });
  const join = async (seeds: readonly string[]): Promise<void> => {
    await node.join(seeds).catch(() => sleep(500).then(() => join(seeds)));
  };
  return {
    node,
    entities,
    running,
    join,
    host: () => entities.hostInMemory(Probes, (key) => new Probe(key), { always: SINGLETONS }),
    identify: (key) => ask(entities.at(Probes, key)).identify({}, { timeout: 8_000 }),
    finds: async (key) =>
      await entities.locate(Probes, key) !== undefined &&
      !(await entities.running(Probes, { prefix: key }).next()).done,
  };
}
