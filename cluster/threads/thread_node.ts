/**
 * The cluster node of one thread, the main one included.
 *
 * Between machines, silence is the only sign of a failure. A silent thread is usually computing, and the main thread
 * knows for certain when one has ended. So these nodes send no probes and their connections have no timeouts: the main
 * thread tells them which threads have joined or ended.
 * @module
 */

import type { MemberRecord } from "../membership/member.ts";
import { ClusterNode, engineOf } from "../node/cluster_node.ts";
import type { NodeEngine } from "../node/node_engine.ts";
import type { EngineOptions } from "../node/options.ts";
import { MAIN, type NodeSettings, type Relayed } from "./control.ts";
import { GossipRelay } from "./gossip_relay.ts";
import { FETCH_RETRY_MS } from "./limits.ts";
import { ThreadTransport } from "./transport.ts";

/** A cluster node together with its transport and gossip relay. */
export class ThreadNode {
  readonly node: ClusterNode;
  readonly #transport: ThreadTransport;
  readonly #gossip: GossipRelay;
  readonly #engine: NodeEngine;

  /** Creates a node that does nothing yet. */
  constructor(id: string, settings: NodeSettings, post: (message: Relayed) => void) {
    this.#transport = new ThreadTransport(id, post, settings);
    this.#gossip = new GossipRelay(id, post);
    const options: EngineOptions = {
      clusterName: "threads",
      transport: this.#transport,
      gossipNetwork: this.#gossip,
      preset: "local",
      tuning: { probeIntervalMs: Infinity, reconnectIntervalMs: Infinity, retransmitMult: 4 },
      fetchRetryMs: FETCH_RETRY_MS,
      hasTimeouts: false,
      ...settings.askTimeout === undefined ? {} : { askTimeout: settings.askTimeout },
      ...settings.frameBytesMax === undefined ? {} : { frameBytesMax: settings.frameBytesMax },
      ...settings.maxStreams === undefined ? {} : { maxStreams: settings.maxStreams },
      ...settings.sendBytesMax === undefined ? {} : { sendBytesMax: settings.sendBytesMax },
    };
    this.node = new ClusterNode(id, `${id}:1`, options);
    this.#engine = engineOf(this.node);
  }

  /** This node's member record, which includes the version of its names. */
  get self(): MemberRecord {
    return this.#engine.core.self;
  }

  /** The records of all nodes. */
  get members(): MemberRecord[] {
    return [this.self, ...this.#engine.core.members];
  }

  /** See {@linkcode ThreadTransport.writesToWorkers}. */
  get writesToWorkers(): number {
    return this.#transport.writesToWorkers;
  }

  /** Handles a relayed message. The main node also receives those addressed to threads that have ended. */
  receive(message: Relayed): void {
    if (message.kind === "dial") this.#transport.receive(message);
    else if (message.to === this.node.id) this.#engine.receiveGossip(message.payload, this.#gossip.peer(message.from));
  }

  /** Adds members and starts to fetch their names. */
  add(members: readonly MemberRecord[]): void {
    for (const member of members) this.#engine.perform((now) => this.#engine.core.add(member, now));
  }

  /** Adds members, and resolves when the names of each are known here or it has ended. */
  learn(members: readonly MemberRecord[]): Promise<void> {
    this.add(members);
    const others = members.filter(({ id }) => id !== this.node.id);
    return this.#engine.until(() => others.every((member) => this.#engine.core.isKnown(member)));
  }

  /** Waits until the tells to the other workers have arrived, apart from those that a full mailbox holds back. */
  async flush(): Promise<void> {
    const workers = [...this.#engine.core.members].filter(({ id }) => id !== MAIN);
    await Promise.all(workers.map(({ id }) => this.#engine.flushTo(id, 0)));
  }

  /** Handles the end of a thread: removes its names, notifies its watchers and fails pending asks to it. */
  ended(id: string, member: MemberRecord | undefined): void {
    if (member !== undefined) this.#engine.perform((now) => this.#engine.core.ended(member, now));
    this.#transport.disconnect(id);
  }
}
