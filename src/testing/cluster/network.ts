/**
 * The network of a simulation: when, how often and whether at all a packet arrives.
 * @module
 */

import type { Random } from "../../actor/spi.ts";
import { Bandwidth } from "./bandwidth.ts";

/** The conditions of a simulated network, in each direction. Probabilities are numbers from 0 to 1. */
export interface SimulatedNetworkOptions {
  /**
   * The minimum and maximum delay of a packet, in milliseconds.
   *
   * @default {[0.2, 1]}
   */
  readonly delayMs: readonly [min: number, max: number];
  /**
   * The probability that a packet is lost.
   *
   * @default {0}
   */
  readonly loss: number;
  /**
   * The probability that a packet arrives a second time, up to a second later.
   *
   * @default {0}
   */
  readonly duplicates: number;
  /**
   * The probability that a packet may be reordered. All other packets arrive in order.
   *
   * @default {0}
   */
  readonly reordered: number;
  /**
   * Messages larger than this many bytes are dropped, along with all later messages on the same connection. This
   * simulates an MTU black hole, as in a tunnel.
   *
   * @default {Infinity}
   */
  readonly bytesMax?: number;
}

/** A network within one data centre that loses nothing. */
export const CALM_NETWORK: SimulatedNetworkOptions = { delayMs: [0.2, 1], loss: 0, duplicates: 0, reordered: 0 };

/** A handle to an injected network fault, which lasts until it is healed. */
export interface NetworkFault {
  /** Ends the fault, and delivers the packets that it held back. Further calls do nothing. */
  heal(): void;
}

/** One end of a link. */
export interface NetworkEnd {
  /** The name of the host. */
  readonly name: string;
  /** Its number, from 0 on. */
  readonly index: number;
}

/** The index of a host is less than this, so that two of them fit into one small integer, the key of their link. */
const HOSTS_MAX = 2 ** 14;

/** A fault that affects the packets from some hosts to others. */
interface Rule {
  readonly from: ReadonlySet<string>;
  readonly to: ReadonlySet<string>;
  /** The packets held back by a clog; undefined if packets are dropped. */
  readonly held: (() => void)[] | undefined;
}

/** A firewall's loss of the connections between two groups of hosts, in both directions. */
interface Forgotten {
  readonly a: ReadonlySet<string>;
  readonly b: ReadonlySet<string>;
  readonly epoch: number;
}

/** Overrides the network conditions for the packets from some hosts to others. */
interface Override {
  readonly from: ReadonlySet<string>;
  readonly to: ReadonlySet<string>;
  readonly options: SimulatedNetworkOptions;
}

/** The maximum extra delay of a duplicated or reordered packet. */
const DISORDER_MS_MAX = 1_000;

/** Computes arrival times only. The caller delivers the packets. */
export class SimulatedNetwork {
  /** The bandwidth for byte streams. Single packets ignore it. */
  readonly bandwidth: Bandwidth;
  readonly #random: Random;
  readonly #now: () => number;
  readonly #rules: Set<Rule> = new Set();
  // When the last packet of a link arrives: the next one comes after it.
  readonly #lastAt: Map<number, number> = new Map();
  #overrides: Override[] = [];
  readonly #closed: Set<Omit<Rule, "held">> = new Set();
  #forgotten: Forgotten[] = [];
  #options: SimulatedNetworkOptions;

  /** Creates a network without faults. */
  constructor(random: Random, now: () => number, options: SimulatedNetworkOptions) {
    this.bandwidth = new Bandwidth(now);
    this.#random = random;
    this.#now = now;
    this.#options = options;
  }

  /** Changes the network conditions. With `from` and `to`, only for packets between those hosts in that direction. */
  set(options: Partial<SimulatedNetworkOptions>, from?: Iterable<string>, to?: Iterable<string>): void {
    const all = { ...this.#options, ...options };
    if (from === undefined || to === undefined) {
      this.#options = all;
      this.#overrides = [];
    } else this.#overrides.push({ from: new Set(from), to: new Set(to), options: all });
  }

  /** Drops all packets from some hosts to others. With `isClogged`, holds them back until the fault is healed. */
  cut(from: Iterable<string>, to: Iterable<string>, isClogged: boolean): NetworkFault {
    const rule: Rule = { from: new Set(from), to: new Set(to), held: isClogged ? [] : undefined };
    this.#rules.add(rule);
    return {
      heal: () => {
        if (!this.#rules.delete(rule)) return;
        for (const release of rule.held?.splice(0) ?? []) release();
      },
    };
  }

  /** Drops attempts to connect from some hosts to others; open connections keep working. */
  close(from: Iterable<string>, to: Iterable<string>): NetworkFault {
    const rule = { from: new Set(from), to: new Set(to) };
    this.#closed.add(rule);
    return { heal: () => void this.#closed.delete(rule) };
  }

  /** Drops all further packets of the connections now open between two groups of hosts. */
  forget(a: Iterable<string>, b: Iterable<string>): void {
    this.#forgotten.push({ a: new Set(a), b: new Set(b), epoch: this.#forgotten.length + 1 });
  }

  /** Counts the times that connections were forgotten. */
  get epoch(): number {
    return this.#forgotten.length;
  }

  /** Whether one host can make a connection to another. */
  mayConnect(from: string, to: string): boolean {
    if (this.#closed.size === 0) return true;
    for (const rule of this.#closed) if (rule.from.has(from) && rule.to.has(to)) return false;
    return true;
  }

  /** Whether a connection opened in `epoch` has been forgotten since, so that its packets are dropped. */
  isForgotten(from: string, to: string, epoch: number): boolean {
    for (let i = epoch; i < this.#forgotten.length; i++) {
      const { a, b } = this.#forgotten[i]!;
      if ((a.has(from) && b.has(to)) || (a.has(to) && b.has(from))) return true;
    }
    return false;
  }

  /** The size of the largest message that gets from one host to another. */
  bytesMax(from: string, to: string): number {
    return this.#optionsOf(from, to).bytesMax ?? Infinity;
  }

  /** Whether packets pass from one host to another. */
  isOpen(from: string, to: string): boolean {
    return this.#rules.size === 0 || this.#ruleOf(from, to) === undefined;
  }

  /** Whether the network has no cuts and no blocked connections. */
  get isWhole(): boolean {
    return this.#rules.size === 0 && this.#closed.size === 0;
  }

  /**
   * Sends one packet, and calls `arrive` with each arrival time. Returns false if the packet is lost. Bulk packets use
   * their own connection, so they are not ordered relative to other packets.
   */
  carry(from: NetworkEnd, to: NetworkEnd, isBulk: boolean, arrive: (at: number) => void): boolean {
    const rule = this.#rules.size === 0 ? undefined : this.#ruleOf(from.name, to.name);
    if (rule !== undefined) {
      rule.held?.push(() => arrive(this.#arrival(from, to, isBulk)));
      return rule.held !== undefined;
    }
    const { loss, duplicates } = this.#optionsOf(from.name, to.name);
    if (loss > 0 && this.#random.next() < loss) return false;
    const at = this.#arrival(from, to, isBulk);
    arrive(at);
    if (duplicates > 0 && this.#random.next() < duplicates) arrive(at + this.#random.next() * DISORDER_MS_MAX);
    return true;
  }

  /** A random one-way delay, without regard to packet order. */
  delay(from: string, to: string): number {
    const [min, max] = this.#optionsOf(from, to).delayMs;
    return min + this.#random.next() * (max - min);
  }

  #arrival(from: NetworkEnd, to: NetworkEnd, isBulk: boolean): number {
    const { reordered, delayMs } = this.#optionsOf(from.name, to.name);
    const at = this.#now() + this.delay(from.name, to.name);
    if (reordered > 0 && this.#random.next() < reordered) return at + this.#random.next() * DISORDER_MS_MAX;
    // With a constant delay, packets stay in order anyway.
    if (delayMs[0] === delayMs[1]) return at;
    const link = (from.index * HOSTS_MAX + to.index) * 2 + (isBulk ? 1 : 0);
    const inOrder = Math.max(at, this.#lastAt.get(link) ?? 0);
    this.#lastAt.set(link, inOrder);
    return inOrder;
  }

  #ruleOf(from: string, to: string): Rule | undefined {
    for (const rule of this.#rules) if (rule.from.has(from) && rule.to.has(to)) return rule;
    return undefined;
  }

  #optionsOf(from: string, to: string): SimulatedNetworkOptions {
    if (this.#overrides.length === 0) return this.#options;
    // The latest override wins.
    for (let i = this.#overrides.length - 1; i >= 0; i--) {
      const override = this.#overrides[i]!;
      if (override.from.has(from) && override.to.has(to)) return override.options;
    }
    return this.#options;
  }
}
