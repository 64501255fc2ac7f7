/**
 * The state machine that tracks the nodes of a Cinema-rs 0.1 cluster. Gossip and the time go in; events come out.
 *
 * Cinema-rs has no incarnation numbers, so a node's reports about other nodes may be stale or wrong. Each node is
 * therefore trusted only about itself.
 * @module
 */

import type { Random } from "../../src/actor/spi.ts";
import { parseAddress } from "../../remote/spi.ts";
import type { CompatGossip, CompatStatus, NodeInfo } from "./cluster_frame.ts";
import { Contacts } from "./contacts.ts";
import { FORGET_MS, NAME_MAX, PEERS_MAX } from "./limits.ts";
import { type PeerActorChange, type PeerActorNode, PeerActors } from "./peer_actors.ts";
import { Repeats } from "./repeats.ts";

/** Received gossip and its origin. */
export interface Heard {
  readonly gossip: CompatGossip;
  /** The sender's node id. */
  readonly sender: string;
  /** The sender's address, for events. */
  readonly from: string;
  /** The address that this node dialled, or `undefined` for unsolicited gossip. */
  readonly asked?: string;
}

/** How peers are kept. */
export interface PeersOptions {
  /** The id of this node. */
  readonly nodeId: string;
  /** The ids of all nodes of our own cluster. */
  readonly ownMembers: () => Iterable<string>;
  /** Ms between two exchanges with one peer. */
  readonly intervalMs: number;
  /** Ms after which a silent peer is Suspect; after twice as long it is Down. */
  readonly suspectTimeoutMs: number;
  /** The source of jitter for the exchanges. */
  readonly random: Random;
  /** The most peers that are tracked. */
  readonly peersMax?: number;
  /** The most claims of names that are tracked. */
  readonly actorsMax?: number;
}

/** The internal record of a peer. */
interface PeerRecord {
  readonly id: string;
  /** The address at which the peer was reached; until then, its advertised address. */
  addr: string;
  moves: number;
  /** The peer's advertised address. */
  claim: string;
  status: CompatStatus;
  /** The value of `#livedMs` when the peer was last heard. */
  heardAt: number;
}

/** The known peers and their actors. Call {@linkcode Peers.tick} at least four times per suspicion timeout. */
export class Peers {
  readonly #options: PeersOptions;
  readonly #peers: Map<string, PeerRecord> = new Map();
  readonly #contacts: Contacts;
  readonly #actors: PeerActors;
  readonly #repeats: Repeats = new Repeats();
  #events: CompatEvent[] = [];
  #now: number;
  #livedMs = 0;

  /** Creates the view of a node that knows nobody. */
  constructor(options: PeersOptions, now: number) {
    this.#options = options;
    this.#contacts = new Contacts(options);
    this.#actors = new PeerActors(options.actorsMax);
    this.#now = now;
  }

  /** All peers, those that are Down included. */
  get all(): Peer[] {
    return [...this.#peers.values()].map(({ id, addr, moves, status }) => ({ id, addr, moves, status }));
  }

  /** A peer. */
  get(id: string): Peer | undefined {
    return this.#peers.get(id);
  }

  /** The peers to gossip about: those that are Up, at their advertised addresses. Others judge the rest themselves. */
  get known(): NodeInfo[] {
    const up = [...this.#peers.values()].filter(({ status }) => status === "up");
    return up.map(({ id, claim: addr, status }) => ({ id, addr, status }));
  }

  /** Which peer hosts an actor. */
  lookup(name: string): PeerActorNode | undefined {
    return this.#actors.lookup(name);
  }

  /** Adds a seed address, which is retried indefinitely. */
  seed(addr: string, now: number): void {
    this.#advanceTime(now);
    this.#contacts.seed(addr, this.#now);
  }

  /** The addresses to ask now. Each must be settled by {@linkcode Peers.hear} or {@linkcode Peers.missed}. */
  due(now: number): string[] {
    this.#advanceTime(now);
    return this.#contacts.due(this.#now);
  }

  /** Records a failed exchange. */
  missed(addr: string, error: unknown, now: number): CompatEvent[] {
    this.#advanceTime(now);
    this.#contacts.failed(addr);
    // For a known peer, the status events already report this.
    const isPeer = this.#peers.values().some((peer) => peer.addr === addr);
    if (!isPeer && this.#contacts.isSeed(addr)) {
      this.#emitOnce(`unreachable ${addr}`, { kind: "unreachable", addr, error });
    }
    return this.#take();
  }

  /** Handles incoming gossip. */
  hear(heard: Heard, now: number): { isRejected: boolean; events: CompatEvent[] } {
    this.#advanceTime(now);
    const { gossip, sender, asked } = heard;
    const why = this.#refuse(sender, asked) ?? this.#recordAlive(heard);
    if (asked !== undefined) this.#settle(asked, sender, why === undefined);
    if (why !== undefined) {
      this.#reject(heard, why);
      return { isRejected: true, events: this.#take() };
    }
    const actors = gossip.actors.filter(({ nodeId, actorId, actorType }) =>
      nodeId === sender && isName(actorId) && actorType.length <= NAME_MAX
    );
    const own = actors.map(({ actorId: name, actorType }) => ({ name, actorType }));
    // Unsolicited gossip could come from anyone, so it may add actors. Only a reply to our request may remove them.
    this.#moved(this.#actors.take(sender, own, asked !== undefined && gossip.isCut !== true));
    this.#addCandidates(heard);
    if (gossip.isCut) {
      this.#reject(heard, "it lists more members or actors than the limit: the rest are ignored");
    }
    return { isRejected: false, events: this.#take() };
  }

  /** Marks silent peers as Suspect or Down, and forgets expired ones. */
  tick(now: number): CompatEvent[] {
    this.#advanceTime(now);
    this.#contacts.expire(this.#now);
    const { suspectTimeoutMs } = this.#options;
    const own = new Set(this.#options.ownMembers());
    for (const peer of [...this.#peers.values()]) {
      const silentMs = this.#livedMs - peer.heardAt;
      if (own.has(peer.id)) {
        this.#reject({ from: peer.addr, asked: peer.addr }, `it has the id "${peer.id}" of a node of our own cluster`);
        this.#forget(peer);
      } else if (silentMs >= 2 * suspectTimeoutMs + FORGET_MS) this.#forget(peer);
      else if (silentMs >= 2 * suspectTimeoutMs) this.#down(peer);
      else if (silentMs >= suspectTimeoutMs) this.#setStatus(peer, "suspect");
    }
    return this.#take();
  }

  /** Returns the reason why `sender` cannot be a peer, if any. */
  #refuse(sender: string, asked: string | undefined): string | undefined {
    if (!isName(sender)) return `its id has ${sender.length} characters, not 1 to ${NAME_MAX}`;
    if (sender === this.#options.nodeId) {
      return asked === undefined ? `it claims to be "${sender}", which is this node's id` : "it is this node itself";
    }
    for (const own of this.#options.ownMembers()) {
      if (own === sender) return `it claims to be "${sender}", a node of our own cluster`;
    }
    return undefined;
  }

  /** Records gossip as a sign of life from its sender, or returns the reason for rejecting it. */
  #recordAlive({ gossip, sender, asked }: Heard): string | undefined {
    const said = gossip.members.find(({ id }) => id === sender)?.addr ?? "";
    const claim = isAddress(said) ? said : asked;
    if (claim === undefined) return `"${sender}" did not advertise an address`;
    const peer = this.#peers.get(sender);
    if (peer === undefined) return this.#addPeer(sender, asked ?? claim, claim);
    if (peer.claim !== claim && peer.addr !== asked) {
      // Either the peer has moved, or another node uses its id. It counts as a move only once the known address is
      // silent and the new one answers.
      if (asked === undefined) this.#contacts.report(claim, this.#now);
      if (asked === undefined || peer.status === "up") {
        return `it claims to be "${sender}" at ${claim}, which is known at ${peer.claim}`;
      }
    }
    if (asked !== undefined && peer.addr !== asked && (peer.claim !== claim || peer.status !== "up")) {
      this.#contacts.unpin(peer.addr, this.#now);
      peer.addr = asked;
      peer.moves++;
    }
    peer.claim = claim;
    peer.heardAt = this.#livedMs;
    this.#contacts.pin(peer.addr, this.#now);
    this.#setStatus(peer, "up");
    return undefined;
  }

  #addPeer(id: string, addr: string, claim: string): string | undefined {
    const { peersMax = PEERS_MAX } = this.#options;
    if (this.#peers.size >= peersMax) {
      const gone = [...this.#peers.values()].find(({ status }) => status === "down");
      if (gone === undefined) return `the limit of ${peersMax} peers is reached`;
      this.#forget(gone);
    }
    const peer: PeerRecord = { id, addr, moves: 0, claim, status: "up", heardAt: this.#livedMs };
    this.#peers.set(id, peer);
    this.#contacts.pin(addr, this.#now);
    this.#events.push({ kind: "status", id, addr, status: "up", before: undefined });
    return undefined;
  }

  /** An address that was asked has answered. */
  #settle(asked: string, sender: string, isTaken: boolean): void {
    if (isTaken) this.#contacts.answered(asked, this.#now);
    else this.#contacts.failed(asked);
    if (sender === this.#options.nodeId) this.#contacts.drop(asked);
    // Drop a peer's second address, to avoid asking it twice. A refused address is retried when it is next reported.
    else if (this.#peers.get(sender)?.addr !== asked && !this.#contacts.isSeed(asked)) this.#contacts.drop(asked);
  }

  /** Adds the reported members as candidates to contact. Their reported status is ignored. */
  #addCandidates(heard: Heard): void {
    const own = new Set(this.#options.ownMembers()).add(this.#options.nodeId);
    for (const { id, addr } of heard.gossip.members) {
      if (!isName(id) || own.has(id) || !isAddress(addr)) continue;
      const peer = this.#peers.get(id);
      if (peer !== undefined && (peer.status === "up" || peer.claim === addr)) continue;
      if (!this.#contacts.report(addr, this.#now)) {
        this.#reject(heard, "it reports more addresses than this node can contact");
      }
    }
  }

  #down(peer: PeerRecord): void {
    if (peer.status === "down") return;
    this.#contacts.unpin(peer.addr, this.#now);
    this.#setStatus(peer, "down");
    this.#moved(this.#actors.drop(peer.id));
  }

  #forget(peer: PeerRecord): void {
    this.#down(peer);
    this.#peers.delete(peer.id);
  }

  #setStatus(peer: PeerRecord, status: CompatStatus): void {
    const before = peer.status;
    if (before === status) return;
    peer.status = status;
    this.#events.push({ kind: "status", id: peer.id, addr: peer.addr, status, before });
  }

  #moved(changes: readonly PeerActorChange[]): void {
    for (const { name, node } of changes) this.#events.push({ kind: "actor", name, node });
  }

  #reject({ from, asked }: Pick<Heard, "from" | "asked">, reason: string): void {
    // Omit the port, which differs for each incoming connection.
    const who = asked ?? from.slice(0, from.lastIndexOf(":"));
    this.#emitOnce(`rejected ${who} ${reason}`, { kind: "rejected", addr: asked ?? from, reason });
  }

  #emitOnce(what: string, event: CompatEvent): void {
    if (this.#repeats.isNews(what, this.#now)) this.#events.push(event);
  }

  #take(): CompatEvent[] {
    const events = this.#events;
    this.#events = [];
    return events;
  }

  /**
   * Advances the time. A step counts for at most half the suspicion timeout, so that a pause of this process does not
   * make peers look silent.
   */
  #advanceTime(now: number): void {
    const passedMs = Math.max(0, now - this.#now);
    this.#now = Math.max(this.#now, now);
    this.#livedMs += Math.min(passedMs, this.#options.suspectTimeoutMs / 2);
  }
}

/** Whether another node could connect to the address. */
function isAddress(text: string): boolean {
  try {
    return parseAddress(text).port > 0;
  } catch {
    return false;
  }
}

function isName(text: string): boolean {
  return text !== "" && text.length <= NAME_MAX;
}

/** A node of a Cinema-rs cluster. */
export interface Peer {
  /** Its name. */
  readonly id: string;
  /** Where it is reached, as `host:port`. */
  readonly addr: string;
  /** How often that address has changed. */
  readonly moves: number;
  /** Its status, which depends on how long it has been silent. */
  readonly status: CompatStatus;
}

/**
 * An event of the bridge, by `kind`:
 *
 * - `"status"`: a peer's status changed; `before` is undefined for a new peer;
 * - `"actor"`: the actor `name` is now on the peer `node`, or gone if `node` is undefined;
 * - `"rejected"`: data from `addr` was rejected, wholly or in part, for `reason`;
 * - `"unreachable"`: contacting the seed `addr` failed with `error`. The bridge keeps trying.
 *
 * Identical `"rejected"` and `"unreachable"` events are reported once a minute.
 */
export type CompatEvent =
  | {
    readonly kind: "status";
    readonly id: string;
    readonly addr: string;
    readonly status: CompatStatus;
    readonly before: CompatStatus | undefined;
  }
  | { readonly kind: "actor"; readonly name: string; readonly node: string | undefined }
  | { readonly kind: "rejected"; readonly addr: string; readonly reason: string }
  | { readonly kind: "unreachable"; readonly addr: string; readonly error: unknown };
