/**
 * Joins a node to the replicas that have a lease in its store.
 *
 * A node joins only a replica whose lease it has seen renewed. A fresh copy of a database still lists the replicas of
 * the original, and has their key, but they write no heartbeats to it.
 * @module
 */

import type { Transport } from "../../../remote/mod.ts";
import { isPortClosed, parseAddress } from "../../../remote/spi.ts";
import type { Leaseholder, Leases, ReplicaTable } from "../../store/postgres/replica_table.ts";
import { type Clock, ignore, sleep, Sleeper, warn } from "../../actor/spi.ts";
import type { ClusterNode } from "../../../cluster/node/cluster_node.ts";
import { cutOffWarning, notReplicaError, unreachableError } from "./errors.ts";
import {
  BUSY_JOIN_MS,
  CUT_OFF_LOOKS,
  GIVE_UP_MS,
  JOIN_MS,
  PROBE_MS,
  PROMPT_HANDSHAKE_MS,
  RUNNING_LOOK_MS,
  SILENT_MS,
  STARTING_LOOK_MS,
} from "./limits.ts";
import { BUSY_GIVE_UP_MS, isPortless, needTunnel } from "../../../cluster/node/replica_names.ts";

/** What a {@linkcode Discovery} needs. */
export interface DiscoveryOptions {
  readonly table: ReplicaTable;
  readonly node: ClusterNode;
  /** The transport of the node. */
  readonly transport: Transport;
  /** Connects to the replica at an address, shakes hands, and closes the connection. */
  readonly greet: (addr: string, signal: AbortSignal) => Promise<void>;
  readonly clock: Clock;
}

/** Finds the other replicas for a node that listens, and whose address and lease are in the store. */
export class Discovery implements Disposable {
  readonly #table: ReplicaTable;
  readonly #node: ClusterNode;
  readonly #transport: Transport;
  readonly #greet: DiscoveryOptions["greet"];
  readonly #clock: Clock;
  readonly #stopped: AbortController = new AbortController();
  readonly #sleeper: Sleeper = new Sleeper();
  /** Why a join was last refused, if one was. */
  #refusal: unknown;
  /** The addresses of the last join. The node keeps retrying them, which needs no store. */
  #seeds: ReadonlySet<string | undefined> = new Set();
  /** The holders of leases that are known to accept connections of this node. */
  #probed: Set<string> = new Set();
  /** When each replica was last found busy during the start, by the time of the store. */
  readonly #busyAt: Map<string, number> = new Map();
  /** For each running replica that is out of reach, how many looks in a row have found it so. */
  #cutOffLooks: ReadonlyMap<string, number> = new Map();

  constructor({ table, node, transport, greet, clock }: DiscoveryOptions) {
    this.#table = table;
    this.#node = node;
    this.#transport = transport;
    this.#greet = greet;
    this.#clock = clock;
  }

  /**
   * Resolves once each process that has a lease now is a member, or has lost its lease. Those that come later see the
   * lease of this node, and join it.
   *
   * @throws {StoreError} If one of them keeps running, and cannot be joined.
   */
  async joinAll(): Promise<void> {
    const first = await this.#table.replicas();
    const awaited = new Set(first.holders.map(({ name }) => name));
    for (let leases = first;; leases = await this.#table.replicas()) {
      const strangers = (await this.#outOfReach(leases)).filter(({ name }) => awaited.has(name));
      if (strangers.length === 0) return;
      const running = strangers.filter(({ heardAt }) => heardAt > first.now);
      for (const stranger of running) this.#check(stranger, first.now);
      const silent = strangers.filter(({ heardAt }) => leases.now - heardAt >= SILENT_MS);
      await Promise.all([
        this.#join(running.filter((stranger) => !silent.includes(stranger))),
        // Most starts are over before this, and need no further connections.
        ...leases.now - first.now < JOIN_MS ? [] : running.map((stranger) => this.#noteIfBusy(stranger, leases.now)),
        ...silent.map((stranger) => this.#endIfGone(stranger)),
        sleep(this.#clock, STARTING_LOOK_MS),
      ]);
    }
  }

  /**
   * Keeps looking until it is disposed. A replica that was without its lease while another one started knows nothing of
   * that one, nor the other way round.
   */
  async keepLooking(): Promise<void> {
    for (let since = Infinity; !this.#stopped.signal.aborted;) {
      await this.#sleeper.sleep(this.#clock, RUNNING_LOOK_MS);
      if (this.#stopped.signal.aborted) return;
      const leases = await this.#table.replicas().catch(ignore("The heartbeat reports a store that is away"));
      if (leases === undefined) continue;
      await this.#mend(leases, since).catch(ignore("The next round tries again"));
      this.#warnIfCutOff((await this.#outOfReach(leases)).filter(({ heardAt }) => heardAt > since));
      since = leases.now;
    }
  }

  /** Stops looking. */
  [Symbol.dispose](): void {
    this.#stopped.abort();
    this.#sleeper.wake();
  }

  async #mend({ holders }: Leases, since: number): Promise<void> {
    const { id, addr, members } = this.#node;
    // The address is removed while the lease is missing, and a failover can lose it.
    if (holders.some((holder) => holder.name === id && holder.addr === undefined)) await this.#table.add(id, addr);
    // Drop the seeds once a deployment has replaced them, or the node would search for them for ever.
    if (this.#seeds.size > 0 && !holders.some((holder) => this.#seeds.has(holder.addr))) {
      this.#seeds = new Set();
      await this.#node.join([]);
    }
    // The node itself keeps trying to reach the members that are down. Entities report replicas that never become
    // members.
    const known = new Set(members.map(({ id }) => id));
    await this.#join(holders.filter(({ name, heardAt }) => !known.has(name) && heardAt > since));
  }

  /**
   * The holders of leases that this node cannot call. Beside a replica without a port, being a member is not enough:
   * gossip also arrives by way of a third replica, from one behind a firewall or one that has no tunnel.
   */
  async #outOfReach({ holders }: Leases): Promise<readonly Leaseholder[]> {
    const members = this.#node.members.filter(({ status }) => status === "up");
    const up = new Set(members.map(({ id }) => id));
    if (!holders.some(({ name }) => isPortless(name))) return holders.filter(({ name }) => !up.has(name));
    const names = new Set(holders.map(({ name }) => name));
    const probed = this.#probed = this.#probed.intersection(names).add(this.#node.id);
    await Promise.all(members.map(async ({ id, addr }) => {
      if (!names.has(id) || probed.has(id)) return;
      const bothHaveTunnels = isPortless(this.#node.id) && isPortless(id);
      if (bothHaveTunnels || await this.#probe(addr, JOIN_MS) === "open") probed.add(id);
    }));
    return holders.filter(({ name }) => !up.has(name) || !probed.has(name));
  }

  /** Logs each replica once for as long as it stays out of reach. One that is suspect may only be busy. */
  #warnIfCutOff(outOfReach: readonly Leaseholder[]): void {
    const suspects = this.#node.members.filter(({ status }) => status === "suspect").map(({ id }) => id);
    const replicas = outOfReach.filter(({ name }) => !suspects.includes(name));
    this.#cutOffLooks = new Map(replicas.map(({ name }) => [name, (this.#cutOffLooks.get(name) ?? 0) + 1]));
    for (const { name, addr } of replicas) {
      // One that has never been a member may still be starting, and waiting for a busy one.
      const startLooks = this.#node.members.some(({ id }) => id === name) ? 0 : BUSY_GIVE_UP_MS / RUNNING_LOOK_MS;
      if (addr === undefined || this.#cutOffLooks.get(name) !== CUT_OFF_LOOKS + startLooks) continue;
      warn("replica-unreachable", name, cutOffWarning(this.#table.name, { own: this.#node.addr, other: addr }));
    }
  }

  /**
   * Throws if there is no point in waiting for a replica that is not a member, and has renewed its lease after `since`.
   */
  #check(stranger: Leaseholder, since: number): void {
    const { name, addr, heardAt } = stranger;
    const isBusy = heardAt - (this.#busyAt.get(name) ?? -Infinity) < GIVE_UP_MS;
    if (heardAt - since < (isBusy || isPortless(name) ? BUSY_GIVE_UP_MS : GIVE_UP_MS)) return;
    if (addr === undefined) throw notReplicaError(this.#table.name, stranger);
    const failure = { cause: this.#refusal, busy: isBusy ? name : undefined };
    throw unreachableError(this.#table.name, { own: this.#node.addr, other: addr }, failure);
  }

  /** An open port alone is no sign of being busy: its replica may answer at once that it cannot connect to this one. */
  async #noteIfBusy({ name, addr }: Leaseholder, now: number): Promise<void> {
    if (addr === undefined || isPortless(name)) return;
    const isLate = (signal: AbortSignal) => this.#greet(addr, signal).then(() => false, () => signal.aborted);
    const [isSlow, port] = await Promise.all([this.#within(PROMPT_HANDSHAKE_MS, isLate), this.#probe(addr, JOIN_MS)]);
    if (isSlow && port === "open") this.#busyAt.set(name, now);
  }

  /** Makes one attempt to join some replicas. */
  async #join(replicas: readonly Leaseholder[]): Promise<void> {
    const seeds = replicas.flatMap(({ addr }) => addr ?? []);
    if (seeds.length === 0) return;
    this.#seeds = new Set(seeds);
    const isAnyBusy = replicas.some(({ name }) => this.#busyAt.has(name));
    await this.#within(isAnyBusy ? BUSY_JOIN_MS : JOIN_MS, async (signal) => {
      try {
        await this.#node.join(seeds, { signal });
      } catch (error) {
        if (!signal.aborted) this.#refusal = error;
      }
    });
  }

  /** Ends the lease of a silent replica unless its port accepts connections, so that its shards need not wait. */
  async #endIfGone(replica: Leaseholder): Promise<void> {
    const { name, addr } = replica;
    // In the tunnel, a busy process is as silent as a dead one.
    if (addr === undefined || needTunnel(this.#node.id, name)) return;
    const port = addr === this.#node.addr ? "closed" : await this.#probe(addr, PROBE_MS);
    if (port === "open") return;
    // A host that does not answer may only be cut off.
    await this.#table.endLease(replica, { mayBeRunning: port === "unreachable" });
  }

  async #probe(addr: string, ms: number): Promise<"open" | "closed" | "unreachable"> {
    try {
      (await this.#within(ms, (signal) => this.#transport.connect(parseAddress(addr), { signal }))).close();
      return "open";
    } catch (error) {
      return isPortClosed(error) ? "closed" : "unreachable";
    }
  }

  /** Runs `act` with a signal that aborts after `ms`. */
  async #within<T>(ms: number, act: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const late = new AbortController();
    const timer = this.#clock.schedule(ms, () => late.abort());
    try {
      return await act(late.signal);
    } finally {
      timer.cancel();
    }
  }
}
