/**
 * Moves the shards of an exclusive kind, in two steps. No timeout ends either of them.
 *
 * 1. A node opens a shard once every living member has said that it does not claim it. A node claims a shard before it
 *    asks, so of two rivals at least one sees the other. With a store, it first needs the claim there.
 * 2. The shard then accepts messages, but a key's actor starts only when the earlier terms of the shard have none. A
 *    term waits only for terms that had closed before it began, so these waits form no cycle.
 * @module
 */

import { Delay, waitAtMost } from "../../../internal/waiting/delay.ts";
import { runtimeOf } from "../../../system.ts";
import { ExclusiveActors } from "../../host/exclusive_actors.ts";
import type { InMemoryKind } from "../../host/in_memory_kind.ts";
import { shardOf } from "../../store/shard_of.ts";
import { newClaimId } from "../../store/store.ts";
import type { BalancerOptions } from "../ownership/balancer_options.ts";
import { InMemoryShard, type Tenure } from "./in_memory_shard.ts";
import { HANDOVER } from "../limits.ts";
import type { Elsewhere, LocalShard } from "../ownership/own_shards.ts";
import type { HandoverReply } from "../protocol/peers.ts";
import type { ShardedKind } from "../routing/sharded_kind.ts";

/** One period in which this node has a shard. It lasts until nothing of it is left here. */
interface Term {
  readonly id: string;
  readonly index: number;
  readonly actors: ExclusiveActors;
  readonly epoch: number | undefined;
  /** The ids of the terms that were left when this one began, without those that it has lost touch with. */
  readonly earlier: Set<string>;
  /** Resolves when the heir has all states, or no host is left that could become the heir. */
  readonly collected: PromiseWithResolvers<void>;
  /** The first later term that has asked. No other gets the states, because they may be outdated by then. */
  heir?: Heir;
  /** Set if no term may have the states. */
  isOutdated?: true;
}

interface TermRef {
  readonly node: string;
  readonly id: string;
  readonly index: number;
  readonly epoch?: number | undefined;
}

/** What a node has of a kind: the shards that it claims, and its terms that have closed. */
interface Holdings {
  readonly claimed: readonly number[];
  readonly closed: readonly TermRef[];
  /** Whether the kind is still offered. A host that is closing answers too. */
  readonly isOffered: boolean;
}

/** A key of which a term has no actor any more. */
interface Ended {
  readonly entityId: string;
  readonly state?: string | undefined;
}

/** The holdings of all nodes, and the other nodes that host the kind as an exclusive one. */
interface Survey extends Holdings {
  readonly hosts: readonly string[];
}

type Heir = TermRef | undefined;

type Question =
  | { readonly about: "holdings" }
  /** Does the receiver collect the states of a closed term, or will it? */
  | { readonly about: "states"; readonly term: TermRef; readonly hasHeir: boolean }
  /** Which entity ids does a closed term have? `from` is set if the asker takes states. */
  | { readonly about: "keys"; readonly id: string; readonly from: Heir }
  /** Which of these have ended? The answer waits a moment for the first. */
  | { readonly about: "ends"; readonly id: string; readonly from: Heir; readonly entityIds: readonly string[] };

/** Opens this node's shards of one exclusive kind, and answers the other nodes' questions about them. */
export class ExclusiveShards {
  readonly #options: BalancerOptions;
  readonly #hosting: InMemoryKind;
  readonly #kind: ShardedKind;
  readonly #giveUp: (index: number) => void;
  readonly #topic: string;
  readonly #terms: Map<string, Term> = new Map();
  readonly #closed: AbortController = new AbortController();
  /** The next survey and the current pause, which all shards share. */
  #survey: Promise<Survey | string> | undefined;
  #pause: Promise<unknown> | undefined;

  constructor(options: BalancerOptions, hosting: InMemoryKind, giveUp: (index: number) => void) {
    this.#options = options;
    this.#hosting = hosting;
    this.#kind = options.kinds.get(hosting.name)!;
    this.#giveUp = giveUp;
    this.#topic = `${options.stored === undefined ? "memory" : "store"}/${hosting.name}`;
    options.peers.line?.topics.set(this.#topic, (question) => this.#answer(question));
  }

  /** Opens a shard once no other node claims it, unless it is assigned to another node by then. */
  async take(index: number, tenure: Tenure): Promise<LocalShard | Elsewhere> {
    const { context: { clock }, peers: { self } } = this.#options;
    for (const since = clock.now(); !this.#isMisplaced(index) && !this.#closed.signal.aborted;) {
      const { assignedNodes } = this.#kind;
      // With a store, any node may claim a shard. One that cannot open it must not keep it from its assigned node.
      if (assignedNodes[index] !== self && clock.now() - since >= HANDOVER.stuckMs) break;
      const all = await this.#nextSurvey();
      // If the placement has changed, this node may have told a rival meanwhile that it does not claim the shard.
      if (typeof all === "object" && assignedNodes === this.#kind.assignedNodes && !all.claimed.includes(index)) {
        return await this.#open(index, tenure, all.closed.filter((term) => term.index === index));
      }
      await this.#beforeRetry(since, typeof all === "string" ? all : undefined);
    }
    await tenure.release();
    return { owner: this.#kind.assignedNodes[index] };
  }

  /** Ends all questions and answers. Actors are left only if `close()` or `leave()` has given up. */
  close(): void {
    for (const { actors } of this.#terms.values()) actors.abandon();
    this.#closed.abort();
    this.#options.peers.line?.topics.delete(this.#topic);
  }

  /** Ends the actors that still drain, because no successor waits for a node that has left. */
  leaveTimedOut(): void {
    const why = "node.leave() has timed out. Await entities.close() before it";
    for (const { actors } of this.#hosting.handover ? this.#terms.values() : []) {
      for (const entityId of actors.ends.keys()) this.#hosting.logLoss(this.#options.context, entityId, why);
    }
    this.close();
  }

  #nextSurvey(): Promise<Survey | string> {
    return this.#survey ??= Promise.resolve().then(() => this.#askAll());
  }

  /** Asks all members. If any of them takes a node for alive that has not answered, returns that node's id. */
  async #askAll(): Promise<Survey | string> {
    this.#survey = undefined;
    const { peers, peers: { self, line }, stored } = this.#options;
    // A node that has a lease, but is not known as a member yet, may still drain a shard that it has released.
    const stranger = stored?.heartbeat.living.values().find((node) => !peers.isMember(node));
    if (stranger !== undefined) return stranger;
    const nodes = line?.living() ?? [];
    const replies = await Promise.all(nodes.map((node) => this.#ask<Holdings>(node, { about: "holdings" })));
    const asked = new Set([self, ...nodes]);
    const [missing] = replies.flatMap((reply, at) => reply?.living.filter((node) => !asked.has(node)) ?? nodes[at]!);
    if (missing !== undefined) return missing;
    const hosts = nodes.filter((_, at) => replies[at]!.answer !== undefined);
    const others = replies.flatMap((reply) => reply!.answer ?? []);
    const all = [this.#holdings(), ...others];
    const closed = all.flatMap(({ closed }) => closed);
    const isOffered = all.some(({ isOffered }) => isOffered);
    return { claimed: others.flatMap(({ claimed }) => claimed), closed, isOffered, hosts };
  }

  async #open(index: number, tenure: Tenure, earlier: readonly TermRef[]): Promise<LocalShard> {
    const { context, shards } = this.#options;
    const actors = new ExclusiveActors(this.#hosting, context);
    const collected = Promise.withResolvers<void>();
    const ids = new Set(earlier.map(({ id }) => id));
    const term: Term = { id: newClaimId(), index, actors, epoch: tenure.epoch, earlier: ids, collected };
    this.#terms.set(term.id, term);
    const from = this.#hosting.handover && this.#refOf(term);
    const lists = earlier.map(({ node, id }) => this.#insist<string[]>(node, { about: "keys", id, from }));
    (await Promise.all(lists)).forEach((entityIds, at) => this.#follow(term, earlier[at]!, entityIds ?? []));
    // The balancer moves only open shards, so it has missed a change of the placement during this claim.
    this.#kind.own.take(index).then(() => this.#isMisplaced(index) && this.#giveUp(index));
    const exclusive = { actors, end: () => this.#end(term), releasable: () => this.#releasable(term) };
    return new InMemoryShard(context, this.#hosting, (key) => shardOf(key, shards) === index, tenure, exclusive);
  }

  /** Holds the keys of an earlier term back, each until its actor there has ended. */
  async #follow(term: Term, { node, id }: TermRef, entityIds: readonly string[]): Promise<void> {
    const { actors } = term;
    const question = { about: "ends", id, from: this.#hosting.handover && this.#refOf(term) } as const;
    const waits = new Map(entityIds.map((entityId) => [entityId, Promise.withResolvers<void>()]));
    for (const [entityId, { promise }] of waits) actors.startAfter(entityId, promise);
    while (waits.size > 0) {
      const ended = await this.#insist<Ended[]>(node, { ...question, entityIds: [...waits.keys()] });
      if (ended === undefined) break;
      for (const { entityId, state } of ended) {
        if (state !== undefined) actors.states.add(entityId, state);
        if (state !== undefined) actors.resume(entityId);
        waits.get(entityId)!.resolve();
        waits.delete(entityId);
      }
    }
    for (const { resolve } of waits.values()) resolve();
    // An empty list is the receipt.
    if (!await this.#insist(node, { ...question, entityIds: [] })) term.earlier.delete(id);
  }

  /**
   * Keeps the claim in a store until the actors have ended, unless all other hosts answer and wait for single keys. A
   * wait for whole shards stalls actors that ask each other, but it is all that holds other hosts back.
   */
  async #releasable({ actors }: Term): Promise<void> {
    const { peers, stored } = this.#options;
    if (stored === undefined || actors.ends.size === 0) return;
    const ended = Promise.all(actors.ends.values()).then(() => undefined);
    const all = await Promise.race([ended, this.#nextSurvey()]);
    const others = [...peers.hosts(this.#hosting.name).keys()].filter((node) => node !== peers.self);
    const isSafe = typeof all === "object" && others.length > 0 && others.every((node) => all.hosts.includes(node)) &&
      stored.heartbeat.living.isSubsetOf(new Set([peers.self, ...peers.line!.living()]));
    if (!isSafe) await ended;
  }

  /** Drains the actors of a term, and resolves when nothing of it is left. */
  async #end(term: Term): Promise<void> {
    const { context, stored } = this.#options;
    const hurries = this.#hosting.hasStopTimeout || stored?.heartbeat.isLeaseExpiring;
    const graceMs = hurries ? 0 : Math.min(HANDOVER.graceMs, context.deadline.leftMs ?? Infinity);
    term.actors.keepStates();
    await Promise.all([term.actors.close(context, graceMs), ...term.actors.ends.values()]);
    if (term.actors.states.ids.length > 0) await this.#offerStates(term);
    this.#terms.delete(term.id);
  }

  /** Waits until a term's states are collected, or no node wants them. */
  async #offerStates(term: Term): Promise<void> {
    const { context, peers: { line } } = this.#options;
    let isCollected = false;
    const collected = term.collected.promise.then(() => isCollected = true);
    for (let refusals = 0; refusals < HANDOVER.refusalsMax && !term.isOutdated && !this.#closed.signal.aborted;) {
      const node = term.heir?.node ?? this.#kind.assignedNodes[term.index];
      if (node === undefined && !line?.living().length) return;
      // This is not awaited, so that a silent member does not prolong the offer.
      if (node === undefined) this.#endOfferIfLast(term);
      const question = { about: "states", term: this.#refOf(term), hasHeir: term.heir !== undefined } as const;
      const isWanted = node !== undefined && await Promise.race([collected, this.#insist(node, question)]);
      refusals = isWanted ? 0 : refusals + 1;
      await waitAtMost(context.clock, HANDOVER.holdMs, collected);
      if (isCollected) return;
    }
    const why = "no node with the option handover has taken it, or its shard has run without it";
    for (const entityId of term.actors.states.ids) this.#hosting.logLoss(context, entityId, why);
  }

  /** Asks the members whether all hosts are closing, because gossip may not have brought news of a new one yet. */
  async #endOfferIfLast(term: Term): Promise<void> {
    const all = await this.#nextSurvey();
    if (typeof all === "object" && !all.isOffered && term.heir === undefined) term.collected.resolve();
  }

  #answer(question: Question): unknown {
    if (question.about === "holdings") return this.#holdings();
    if (question.about === "states") return this.#wants(question.term, question.hasHeir);
    const term = this.#terms.get(question.id);
    if (term === undefined) return undefined;
    const { from } = question;
    // The key may have run under a claim in between, or in a term that takes no states.
    if (term.heir === undefined && (from === undefined || (from.epoch ?? 1) !== (term.epoch ?? 0) + 1)) {
      term.isOutdated = true;
    }
    const isHeir = !term.isOutdated && (term.heir ??= from)!.id === from?.id;
    if (question.about === "keys") return [...term.actors.ends.keys(), ...isHeir ? term.actors.states.ids : []];
    if (question.entityIds.length > 0) return this.#ended(term, question.entityIds, isHeir);
    if (isHeir) term.collected.resolve();
    // Any other term must not wait for the states. Its node may have the id of the heir's, after a restart.
    return isHeir;
  }

  #holdings(): Holdings {
    const terms = [...this.#terms.values()];
    const { peers, peers: { self }, stored } = this.#options;
    const assigned = this.#kind.assignedNodes.flatMap((node, index) =>
      node === self && stored === undefined ? index : []
    );
    return {
      claimed: [...assigned, ...terms.filter(({ actors }) => !actors.isClosed).map(({ index }) => index)],
      closed: terms.filter(({ actors }) => actors.isClosed).map((term) => this.#refOf(term)),
      isOffered: peers.hosts(this.#hosting.name).has(self),
    };
  }

  #wants({ id, index }: TermRef, hasHeir: boolean): boolean {
    if (this.#terms.values().some(({ earlier }) => earlier.has(id))) return true;
    // A shard that is open here has run beside that term, as in a partition. Its actors stay as they are.
    return !hasHeir && this.#kind.own.get(index) === undefined;
  }

  async #ended({ actors }: Term, entityIds: readonly string[], isHeir: boolean): Promise<Ended[]> {
    const first = Promise.race(entityIds.map((entityId) => actors.ends.get(entityId)));
    await waitAtMost(this.#options.context.clock, HANDOVER.holdMs, first);
    const page: Ended[] = [];
    let length = 0;
    for (const entityId of entityIds.filter((entityId) => !actors.ends.has(entityId))) {
      if ((length += actors.states.lengthOf(entityId)) > HANDOVER.pageLength && page.length > 0) break;
      page.push({ entityId, state: isHeir ? actors.states.send(entityId) : undefined });
    }
    if (page.length > 0) this.#options.context.deadline.progressed();
    return page;
  }

  /** Asks until a node answers. Returns undefined if it knows nothing of the matter, has left, or is declared down. */
  async #insist<T>(node: string, question: Question): Promise<T | undefined> {
    const { context: { clock, deadline }, peers: { self, line } } = this.#options;
    if (node === self) return await this.#answer(question) as T;
    for (const since = clock.now(); line!.living().includes(node) && !this.#closed.signal.aborted;) {
      const reply = await this.#ask<T>(node, question);
      if (reply !== undefined) {
        // A node that wants the states may never be able to open their shard.
        if (question.about !== "states") deadline.progressed();
        return reply.answer;
      }
      await this.#beforeRetry(since, node);
    }
    return undefined;
  }

  #ask<T>(node: string, question: Question): Promise<HandoverReply<T> | undefined> {
    const options = { timeout: HANDOVER.answerMs, signal: this.#closed.signal };
    return this.#options.peers.line!.ask(node, this.#topic, question, options) as Promise<HandoverReply<T> | undefined>;
  }

  #beforeRetry(since: number, silent: string | undefined): Promise<unknown> {
    const { clock, system } = this.#options.context;
    const subject = this.#hosting.name;
    const isStuck = clock.now() - since >= HANDOVER.stuckMs;
    if (this.#pause === undefined && isStuck) {
      const what = silent === undefined ? "until all hosts agree on their node" : `for an answer of the node ${silent}`;
      runtimeOf(system).reports.warn({ code: "shard-stuck", subject, message: `Keys of "${subject}" wait ${what}` });
    }
    const ms = isStuck ? HANDOVER.holdMs : HANDOVER.retryMs;
    return this.#pause ??= new Delay(clock, ms).over.then(() => this.#pause = undefined);
  }

  #isMisplaced(index: number): boolean {
    return this.#options.stored === undefined && this.#kind.assignedNodes[index] !== this.#options.peers.self;
  }

  #refOf({ id, index, epoch }: Term): TermRef {
    return { node: this.#options.peers.self, id, index, epoch };
  }
}
