/**
 * A simulated cluster in which no node fails, and the record of everything that must therefore not happen.
 * @module
 */

import { ClusterClient, ClusterNode } from "../../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, type Addr, AskTimeoutError, MessageError, type MessagesOf, MethodActor } from "../../../mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore } from "../../../src/durable/mod.ts";
import type { Clock } from "../../../src/actor/spi.ts";
import type { Seeded } from "../../support/seeded.ts";
import { type DepotRef, Depots, RandomTraffic } from "../random_traffic.ts";
import { watchedTransport } from "./watched_transport.ts";

/** The only message. Its `sequence` must rise within its `stream`, which is one sender's notes to one actor. */
interface Note {
  readonly stream: string;
  readonly sequence: number;
  readonly padding: string;
  readonly replyBytes: number;
  readonly computeMs: number;
}

/** The last sequence number that an actor has handled of each stream. */
type Handled = Record<string, number>;

/** Handles a note, and returns the reply. */
type Handle = (handled: Handled, note: Note) => string;

class Notebook extends MethodActor {
  readonly #handled: Handled = {};
  readonly #handle: Handle;

  constructor(handle: Handle) {
    super();
    this.#handle = handle;
  }

  note(note: Note): string {
    return this.#handle(this.#handled, note);
  }
}

class DurableNotebook extends DurableMethodActor<Handled> {
  readonly #handle: Handle;

  constructor(handle: Handle) {
    super({});
    this.#handle = handle;
  }

  note(note: Note): string {
    return this.#handle(this.state, note);
  }
}

const Notebooks = protocol(Notebook, ["note"]);
const DurableNotebooks = entity<MessagesOf<Notebook>>("notebook");

/** How many notebooks each lasting host has, or would have if the durable ones were spread evenly. */
const NOTEBOOKS_PER_HOST = 20;

/** Longer than any transfer of a scenario, so that only a lost message times out. */
const PATIENCE_MS = 1_800_000;

/** The running program of one host. */
export interface Host {
  readonly name: string;
  readonly clock: Clock;
  readonly system: ActorSystem;
  readonly node: ClusterNode;
  readonly entities: Entities | undefined;
}

/** What a note carries, and how it is sent. */
export interface NoteOptions {
  readonly bytes?: number;
  readonly replyBytes?: number;
  readonly computeMs?: number;
  readonly isTell?: boolean;
  /** A timeout that may pass. The note may then be handled or not, but only in order. */
  readonly timeout?: number;
  /** Whether the note may fail as `"not-delivered"`. */
  readonly mayBeRefused?: boolean;
}

/** Nodes on random links, whose actors are all plain or all durable. */
export class HealthyWorld {
  readonly sim: Simulation;
  readonly random: Seeded;
  readonly isDurable: boolean;
  /** The hosts that have joined and not left. */
  readonly hosts: Host[] = [];
  /** The names of the lasting actors. */
  readonly notebooks: string[] = [];
  /** The streams and the sent addresses. */
  readonly traffic: RandomTraffic;
  readonly #store = new MemoryStore({ shards: 8 });
  readonly #breaches: string[] = [];
  readonly #unhandled: Set<string> = new Set();
  readonly #left: Set<string> = new Set();
  #sent = 0;

  constructor(random: Seeded, isDurable: boolean) {
    this.sim = new Simulation({ seed: random.below(2 ** 31) });
    this.random = random;
    this.isDurable = isDurable;
    this.traffic = new RandomTraffic(random, (what) => this.#breach(what));
  }

  /** A number between two bounds, where each order of magnitude is equally likely. */
  between(min: number, max: number): number {
    return Math.round(min * (max / min) ** this.random.next());
  }

  /** Gives each link a new random delay, and a bandwidth in this range. */
  changeLinks(bitsPerSecondMin = 2e6, bitsPerSecondMax = 1e9): void {
    // These apply to the store, and to the nodes that join later.
    this.sim.setBandwidth(this.between(bitsPerSecondMin, bitsPerSecondMax));
    this.sim.setDelay([0.2, this.between(1, 20)]);
    for (const { name: from } of this.hosts) {
      for (const { name: to } of this.hosts.filter(({ name }) => name !== from)) {
        const delayMs = this.between(1, 125);
        this.sim.setBandwidth(this.between(bitsPerSecondMin, bitsPerSecondMax), [from], [to]);
        this.sim.setDelay([delayMs, 1.2 * delayMs], [from], [to]);
      }
    }
  }

  /** Starts a node. A lasting one hosts notebooks. */
  async join({ isLasting }: { readonly isLasting: boolean }): Promise<Host> {
    const name = String.fromCharCode("a".charCodeAt(0) + this.hosts.length + this.#left.size);
    const host = await this.sim.start(name, (process) => this.#serve(process, isLasting));
    this.hosts.push(host);
    return host;
  }

  /** Ends a node gracefully. */
  async leave(host: Host): Promise<void> {
    this.hosts.splice(this.hosts.indexOf(host), 1);
    this.#left.add(host.name);
    await host.entities?.close();
    await host.node.leave();
    await host.system.shutdown();
  }

  /** Lets a node take a share of the durable notebooks, if there are any. */
  hostDurableActors({ name, entities }: Host): void {
    entities?.host(DurableNotebooks, () => new DurableNotebook(this.#handlerOn(name)));
  }

  /** Registers a new plain actor. */
  register(
    { name: host, system, node }: Host,
    name: string,
  ): Addr<MessagesOf<Notebook>> {
    const addr = system.spawn(() => new Notebook(this.#handlerOn(host)));
    node.register(name, addr, Notebooks);
    return addr;
  }

  /** The address at which `from` reaches the depot of `to`, by default of a random host. */
  depot(from: Host, to: Host = this.random.pick(this.hosts)): DepotRef {
    return new ClusterClient(from.node).remoteAddr(`depot of ${to.name}`, Depots);
  }

  /** Sends a note to a notebook or a guest. Resolves when a tell is sent, or when an ask has ended. */
  async send(from: Host, to: string, options: NoteOptions = {}): Promise<void> {
    const { bytes = 0, replyBytes = 0, computeMs = 0, isTell = false, timeout = PATIENCE_MS } = options;
    const stream = `${from.name} to ${to}`;
    const sequence = ++this.#sent;
    const id = `note ${sequence} of ${stream}`;
    this.#unhandled.add(id);
    const note = { type: "note", stream, sequence, padding: "x".repeat(bytes), replyBytes, computeMs } as const;
    const actor = from.entities !== undefined && this.notebooks.includes(to)
      ? from.entities.at(DurableNotebooks, to)
      : new ClusterClient(from.node).remoteAddr(to, Notebooks);
    try {
      const result = await (isTell ? actor.doSend(note, { timeout }) : actor.send(note, { timeout }));
      if (result !== (isTell ? "sent" : "r".repeat(replyBytes))) this.#breach(`${id} gave "${result.slice(0, 20)}"`);
    } catch (error) {
      this.#unhandled.delete(id);
      if (!isExpected(error, options)) this.#breach(`${id}, of ${bytes} bytes, failed: ${error}`);
    }
  }

  /** Advances time until all work is done. */
  async finish(work: readonly Promise<unknown>[]): Promise<void> {
    await this.sim.run(Promise.all(work), 2 * PATIENCE_MS);
  }

  /** Waits until every note, stream and job that did not fail has ended, and throws if the law was broken so far. */
  async check(): Promise<void> {
    const deadline = this.sim.now + PATIENCE_MS;
    await this.sim.until(
      () =>
        (this.#unhandled.size === 0 && this.traffic.unfinished.length === 0) || this.#breaches.length > 0 ||
        this.sim.now >= deadline,
      2 * PATIENCE_MS,
    );
    if (this.sim.now >= deadline) {
      this.#breach(`these never ended: ${JSON.stringify([...this.#unhandled, ...this.traffic.unfinished])}`);
    }
    if (this.#breaches.length > 0) this.sim.fail(this.#breaches.slice(0, 5).join("\n"));
  }

  /** Records something that the law forbids. */
  #breach(what: string): void {
    this.#breaches.push(`At ${Math.round(this.sim.now)} ms, ${what}`);
  }

  async #serve(process: SimulatedProcess, isLasting: boolean): Promise<Host> {
    const name = process.host;
    const transport = watchedTransport(process.transport, (peer) => {
      if (!this.#left.has(name) && !this.#left.has(peer)) this.#breach(`a connection from ${name} to ${peer} ended`);
    });
    const system = new ActorSystem(process);
    const node = new ClusterNode(name, process.addr, { ...process, transport });
    this.#watch(node).catch((error) => this.#breach(`the events of ${name} failed: ${error}`));
    this.traffic.serve(`depot of ${name}`, system, node);
    await node.join(this.hosts.slice(0, 1).map((seed) => seed.node.addr));
    const entities = this.isDurable
      ? await Entities.open(system, { store: process.reach(this.#store), node })
      : undefined;
    const host = { name, clock: process.clock, system, node, entities };
    if (isLasting) {
      this.hostDurableActors(host);
      for (let i = 0; i < NOTEBOOKS_PER_HOST; i++) {
        this.notebooks.push(`${name}${i}`);
        if (entities === undefined) this.register(host, `${name}${i}`);
      }
    }
    return host;
  }

  async #watch(node: ClusterNode): Promise<void> {
    for await (const event of node.events) {
      if (event.kind === "down") this.#breach(`${node.id} declared ${event.member.id} down`);
    }
  }

  #handlerOn(host: string): Handle {
    return (handled, { stream, sequence, replyBytes, computeMs }) => {
      const id = `note ${sequence} of ${stream}`;
      if (sequence <= (handled[stream] ?? 0)) this.#breach(`${id} was handled after note ${handled[stream]}`);
      handled[stream] = sequence;
      this.#unhandled.delete(id);
      if (computeMs > 0) this.sim.compute(host, computeMs);
      return "r".repeat(replyBytes);
    };
  }
}

function isExpected(error: unknown, { timeout, mayBeRefused }: NoteOptions): boolean {
  if (!(error instanceof MessageError)) return false;
  return (timeout !== undefined && error instanceof AskTimeoutError) ||
    (mayBeRefused === true && error.outcome === "not-delivered");
}
