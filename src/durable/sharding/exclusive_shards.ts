/**
 * Moves the shards of an exclusive kind, in two steps. No timeout ends either of them.
 *
 * 1. A node opens a shard once every living member has said that it does not claim it. A node claims a shard before it
 *    asks, so of two rivals at least one sees the other. With a store, it first needs the claim there.
 * 2. The shard then accepts messages, but a key's actor starts only when the earlier terms of the shard have none. A
 *    term waits only for terms that had closed before it began, so these waits form no cycle.
 * @module
 */

import { Delay, waitAtMost } from "../../internal/waiting/delay.ts";
import { runtimeOf } from "../../system.ts";
import { ExclusiveActors } from "../host/exclusive_actors.ts";
import type { InMemoryKind } from "../host/in_memory_kind.ts";
import { shardOf } from "../store/shard_of.ts";
import { newClaimId } from "../store/store.ts";
import type { BalancerOptions } from "./balancer_options.ts";
import { InMemoryShard, type Tenure } from "./in_memory_shard.ts";
import { HANDOVER } from "./limits.ts";
import type { Elsewhere, LocalShard } from "./own_shards.ts";
import type { HandoverReply } from "./peers.ts";
import type { ShardedKind } from "./sharded_kind.ts";

/** One period in which this node has a shard. It lasts until nothing of it is left here. */
interface Term {
  readonly id: string;
  readonly index: number;
  readonly actors: ExclusiveActors;
}

interface TermRef {
  readonly node: string;
  readonly id: string;
  readonly index: number;
}

/** What a node has of a kind: the shards that it claims, and its terms that have closed. */
interface Holdings {
  readonly claimed: readonly number[];
  readonly closed: readonly TermRef[];
}

/** A key of which a term has no actor any more. */
interface Ended {
  readonly entityId: string;
}

/** The holdings of all nodes, and the other nodes that host the kind as an exclusive one. */
interface Survey extends Holdings {
  readonly hosts: readonly string[];
}

type Question =
  | { readonly about: "holdings" }
  /** Which entity ids does a closed term have? */
  | { readonly about: "keys"; readonly id: string }
  /** Which of these have ended? The answer waits a moment for the first. */
  | { readonly about: "ends"; readonly id: string; readonly entityIds: readonly string[] };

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
      const { places } = this.#kind;
      // With a store, any node may claim a shard. One that cannot open it must not keep it from its assigned node.
      if (places[index] !== self && clock.now() - since >= HANDOVER.stuckMs) break;
      const all = await this.#nextSurvey();
      // If the placement has changed, this node may have told a rival meanwhile that it does not claim the shard.
      if (typeof all === "object" && places === this.#kind.places && !all.claimed.includes(index)) {
        return await this.#open(index, tenure, all.closed.filter((term) => term.index === index));
      }
      await this.#beforeRetry(since, typeof all === "string" ? all : undefined);
    }
    await tenure.release();
    return { owner: this.#kind.places[index] };
  }

  /** Ends all questions and answers. Actors are left only if `close()` has given up. */
  close(): void {
    for (const { actors } of this.#terms.values()) actors.abandon();
    this.#closed.abort();
    this.#options.peers.line?.topics.delete(this.#topic);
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
    const closed = [this.#holdings(), ...others].flatMap(({ closed }) => closed);
    return { claimed: others.flatMap(({ claimed }) => claimed), closed, hosts };
  }

  async #open(index: number, tenure: Tenure, earlier: readonly TermRef[]): Promise<LocalShard> {
    const { context, shards } = this.#options;
    const actors = new ExclusiveActors(this.#hosting, context);
    const term: Term = { id: newClaimId(), index, actors };
    this.#terms.set(term.id, term);
    const lists = earlier.map(({ node, id }) => this.#insist<string[]>(node, { about: "keys", id }));
    (await Promise.all(lists)).forEach((entityIds, at) => this.#follow(term, earlier[at]!, entityIds ?? []));
    // The balancer moves only open shards, so it has missed a change of the placement during this claim.
    this.#kind.own.take(index).then(() => this.#isMisplaced(index) && this.#giveUp(index));
    const exclusive = { actors, end: () => this.#end(term), releasable: () => this.#releasable(term) };
    return new InMemoryShard(context, this.#hosting, (key) => shardOf(key, shards) === index, tenure, exclusive);
  }

  /** Holds the keys of an earlier term back, each until its actor there has ended. */
  async #follow(term: Term, { node, id }: TermRef, entityIds: readonly string[]): Promise<void> {
    const { actors } = term;
    const question = { about: "ends", id } as const;
    const waits = new Map(entityIds.map((entityId) => [entityId, Promise.withResolvers<void>()]));
    for (const [entityId, { promise }] of waits) actors.startAfter(entityId, promise);
    while (waits.size > 0) {
      const ended = await this.#insist<Ended[]>(node, { ...question, entityIds: [...waits.keys()] });
      if (ended === undefined) break;
      for (const { entityId } of ended) {
        waits.get(entityId)!.resolve();
        waits.delete(entityId);
      }
    }
    for (const { resolve } of waits.values()) resolve();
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
    await Promise.all([term.actors.close(context, graceMs), ...term.actors.ends.values()]);
    this.#terms.delete(term.id);
  }

  #answer(question: Question): unknown {
    if (question.about === "holdings") return this.#holdings();
    const term = this.#terms.get(question.id);
    if (term === undefined) return undefined;
    return question.about === "keys" ? [...term.actors.ends.keys()] : this.#ended(term, question.entityIds);
  }

  #holdings(): Holdings {
    const terms = [...this.#terms.values()];
    const { peers: { self }, stored } = this.#options;
    const assigned = this.#kind.places.flatMap((node, index) => node === self && stored === undefined ? index : []);
    return {
      claimed: [...assigned, ...terms.filter(({ actors }) => !actors.isClosed).map(({ index }) => index)],
      closed: terms.filter(({ actors }) => actors.isClosed).map((term) => this.#refOf(term)),
    };
  }

  async #ended({ actors }: Term, entityIds: readonly string[]): Promise<Ended[]> {
    const first = Promise.race(entityIds.map((entityId) => actors.ends.get(entityId)));
    await waitAtMost(this.#options.context.clock, HANDOVER.holdMs, first);
    return entityIds.filter((entityId) => !actors.ends.has(entityId)).map((entityId) => ({ entityId }));
  }

  /** Asks until a node answers. Returns undefined if it knows nothing of the matter, has left, or is declared down. */
  async #insist<T>(node: string, question: Question): Promise<T | undefined> {
    const { context: { clock, deadline }, peers: { self, line } } = this.#options;
    if (node === self) return await this.#answer(question) as T;
    for (const since = clock.now(); line!.living().includes(node) && !this.#closed.signal.aborted;) {
      const reply = await this.#ask<T>(node, question);
      if (reply !== undefined) {
        deadline.progressed();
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
    return this.#options.stored === undefined && this.#kind.places[index] !== this.#options.peers.self;
  }

  #refOf({ id, index }: Term): TermRef {
    return { node: this.#options.peers.self, id, index };
  }
}
