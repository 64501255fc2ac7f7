// Nodes of a cluster as entities see them, in virtual time: with messages that take time, cut connections and deaths.

import { asReportedJson, textOfValue, valueOfText } from "../../../src/actor/spi.ts";
import {
  AskTimeoutError,
  type Clock,
  HandlerAbandonedError,
  MailboxClosedError,
  type Random,
  type TrySendResult,
} from "../../../mod.ts";
import type { AskOptions } from "../../../src/actor/peers.ts";
import type { Push } from "../../../src/durable/feed/protocol.ts";
import type { PeerResponse } from "../../../src/sharding/protocol/peer_response.ts";
import type { EntityNode, PeerRequest, Peers, PeersListener } from "../../../src/sharding/protocol/peers.ts";

/** A node's liveness, as other nodes see it. */
type Fate = "alive" | "ended" | "silent";

interface Machine {
  readonly id: string;
  readonly listeners: Map<boolean, PeersListener>;
  readonly offers: Map<string, number>;
  fate: Fate;
}

/** A simulated network that implements `Peers` for each node. */
export class Network {
  /** The maximum latency of a message. */
  latencyMs = 2;
  /** Sees each request, and may answer in the place of its receiver. */
  intercept: ((request: PeerRequest) => PeerResponse | undefined) | undefined;
  /** Decides whether each feed update is delivered, silently lost, or rejected because the connection is full. */
  pushFate: (push: Push) => "sent" | "lost" | "full" = () => "sent";
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #machines: Map<string, Machine> = new Map();
  /** When the last message from one node to another arrives: later ones do not overtake it. */
  readonly #arrivals: Map<string, number> = new Map();
  /** Pairs of nodes between which nothing passes. */
  readonly #cuts: Set<string> = new Set();
  readonly #unversioned: Set<string> = new Set();

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Adds a node, or restarts the one with this id. */
  node(id: string): EntityNode {
    const machine: Machine = { id, listeners: new Map(), offers: new Map(), fate: "alive" };
    this.#machines.set(id, machine);
    return {
      "~peers": (listener: PeersListener) => {
        machine.listeners.set(listener.isStored, listener);
        return this.#peersOf(machine, listener);
      },
    };
  }

  /** Simulates a release that predates kind versions: the node advertises version 0, and never answers `owns`. */
  predateVersions(id: string): void {
    this.#unversioned.add(id);
  }

  /** Crashes a node. Other nodes see it either as definitely ended, or only as unresponsive. */
  kill(id: string, fate: "ended" | "silent" = "ended"): void {
    this.#machines.get(id)!.fate = fate;
    this.#changed();
  }

  /** A node that was believed to be dead is heard again, as when a firewall had refused connections to it. */
  revive(id: string): void {
    this.#machines.get(id)!.fate = "alive";
    this.#changed();
  }

  /** Partitions two nodes, or heals their partition. */
  cut(a: string, b: string, isCut: boolean): void {
    const pair = pairOf(a, b);
    if (isCut) this.#cuts.add(pair);
    else this.#cuts.delete(pair);
    this.#changed();
  }

  /** Notifies each live node of a membership change, after a short random delay. */
  #changed(): void {
    for (const machine of this.#machines.values()) {
      this.#clock.schedule(1 + this.#random.next() * 5, () => {
        if (machine.fate === "alive") { for (const listener of machine.listeners.values()) listener.changed(); }
      });
    }
  }

  #hears(from: Machine, { id, fate }: Machine): boolean {
    return fate === "alive" && from.fate === "alive" && !(from.id !== id && this.#cuts.has(pairOf(from.id, id)));
  }

  #peersOf(machine: Machine, listener: PeersListener): Peers {
    const nameOf = (kind: string) => `${listener.isStored} ${kind}`;
    return {
      self: machine.id,
      isAlone: false,
      ask: (node, request, options) => this.#ask(machine, node, listener.isStored, request, options),
      trySend: (node, request) => {
        this.#ask(machine, node, listener.isStored, request, {}, false).catch(isNobodysConcern);
        return "sent";
      },
      push: (node, push) => this.#push(machine, node, listener.isStored, push as Push),
      offer: (kind, version) => {
        machine.offers.set(nameOf(kind), this.#unversioned.has(machine.id) ? 0 : version);
        this.#changed();
      },
      withdraw: (kind) => {
        machine.offers.delete(nameOf(kind));
        this.#changed();
      },
      hosts: (kind) => {
        const hosts = [...this.#machines.values()].filter(({ offers }) => offers.has(nameOf(kind)));
        const heard = hosts.filter((other) => this.#hears(machine, other));
        return new Map(heard.map(({ id, offers }) => [id, offers.get(nameOf(kind))!]));
      },
      members: () => [...this.#machines.keys()],
      isMember: (node) => this.#machines.has(node),
      hasEnded: (node) => this.#machines.get(node)?.fate === "ended",
      close: () => void machine.listeners.delete(listener.isStored),
    };
  }

  #push(from: Machine, to: string, isStored: boolean, push: Push): TrySendResult {
    const other = this.#machines.get(to);
    if (other === undefined || !this.#hears(from, other)) return "closed";
    const fate = this.pushFate(push);
    if (fate === "full") return fate;
    const [text, way, now] = [textOf(push), `${from.id} pushes ${to}`, this.#clock.now()];
    const arrival = Math.max(now + this.#random.next() * this.latencyMs, this.#arrivals.get(way) ?? 0);
    this.#arrivals.set(way, arrival);
    this.#clock.schedule(arrival - now, () => {
      if (fate === "sent" && this.#hears(from, other)) other.listeners.get(isStored)?.pushed(valueOfText(text) as Push);
    });
    return "sent";
  }

  async #ask(
    from: Machine,
    to: string,
    isStored: boolean,
    request: PeerRequest,
    { timeout = Infinity, signal, wholeTimeout: timeoutMs = timeout, about: named }: Partial<AskOptions>,
    isAsk = true,
  ): Promise<PeerResponse> {
    const about = { target: to, messageType: request.type };
    const other = this.#machines.get(to);
    const listener = other?.listeners.get(isStored);
    if (other === undefined || listener === undefined || !this.#hears(from, other)) {
      throw new MailboxClosedError(`Cannot reach ${to}`, about);
    }
    const over = Promise.withResolvers<never>();
    over.promise.catch(isNobodysConcern);
    const options = { ...about, ...named, timeoutMs, started: undefined, queued: 0, busyMs: undefined };
    const timer = timeout === Infinity
      ? undefined
      : this.#clock.schedule(timeout, () => over.reject(new AskTimeoutError(options)));
    signal?.addEventListener("abort", () => over.reject(signal.reason), { once: true });
    const pause = (ms: number) => new Promise<void>((resolve) => void this.#clock.schedule(ms, resolve));
    const travel = async (way: string) => {
      const now = this.#clock.now();
      const arrival = Math.max(now + this.#random.next() * this.latencyMs, this.#arrivals.get(way) ?? 0);
      this.#arrivals.set(way, arrival);
      await pause(arrival - now);
      if (this.#hears(from, other)) return;
      // The connection is lost, which is noticed after a while.
      await pause(100);
      throw new HandlerAbandonedError(`The connection to ${to} was lost`, about);
    };
    const answering = async () => {
      const sent = valueOfText(textOf(request)) as PeerRequest;
      await travel(`${from.id} ${to}`);
      if (sent.type === "owns" && this.#unversioned.has(to)) await over.promise;
      const call = { timeout, signal: signal ?? new AbortController().signal, accepted: () => {}, isAsk };
      const answer = textOf(this.intercept?.(sent) ?? await listener.receive(sent, call));
      await travel(`${to} ${from.id}`);
      return valueOfText(answer) as PeerResponse;
    };
    try {
      return await Promise.race([answering(), over.promise]);
    } finally {
      timer?.cancel();
    }
  }
}

function pairOf(a: string, b: string): string {
  return [a, b].sort().join("|");
}

function isNobodysConcern(): void {}

/** Encodes a value as the codec between real nodes does. */
function textOf(value: unknown): string {
  return textOfValue(value, { fallback: asReportedJson })!;
}
