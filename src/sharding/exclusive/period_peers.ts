/**
 * Asks the other members about an in-memory kind, and remembers which of them do not reply.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { Delay, waitAtMost } from "../../base/waiting/delay.ts";
import type { PeriodReply } from "../../actor/peers.ts";
import { STUCK_MS } from "../../keyed/actors/stuck_waits.ts";
import { PERIOD_POLL_MS } from "../limits.ts";
import type { ExclusiveOptions } from "./exclusive_options.ts";
import type { OwnedShards, PeriodRequest, PeriodResponses } from "../protocol/period_requests.ts";

/** How long a reply may take before its request is repeated. */
const REPLY_TIMEOUT_MS = 30_000;

/** The delay before a request is repeated. Once a wait has lasted `STUCK_MS`, the longer poll interval applies. */
const RETRY_MS = 50;

/** How long a member must leave a request without a reply before it is named as the cause of a wait. */
export const SILENT_MEMBER_MS: number = 2 * PERIOD_POLL_MS;

/** The longest drain with default options. A node that cannot be asked is not waited for after that. */
const DRAIN_MAX_MS = 30_000;

/** The result of asking every member which shards it owns. */
export type OwnershipPoll =
  /** `hosts` has the nodes that host the kind, including this node. */
  | { readonly kind: "complete"; readonly hosts: ReadonlyMap<string, OwnedShards> }
  /** `missing` has not replied, although this node or another one considers it alive. */
  | { readonly kind: "incomplete"; readonly missing: string };

/** Whose replies a poll waits for. */
type Audience = "hosts" | "members";

type ResponseTo<Q extends PeriodRequest> = PeriodResponses[Q["about"]];

/** The members of the cluster, as the shards of one kind reach them. */
export class PeriodPeers {
  readonly #options: ExclusiveOptions;
  readonly #topic: string;
  readonly #respond: (request: PeriodRequest) => unknown;
  readonly #closed: AbortController = new AbortController();
  /** For each member with an outstanding request, when the first request since its last reply was sent. */
  readonly #unansweredSince: Map<string, number> = new Map();
  /**
   * The next polls and the current retry delay. All shards of the kind share them, so that they send only one request
   * per member together.
   */
  readonly #nextPolls: Partial<Record<Audience, Promise<OwnershipPoll>>> = {};
  #sharedRetryDelay: Delay | undefined;
  readonly #kind: string;
  /** The members that have offered the kind or asked about it, as far as this node has heard. */
  #pastHosts: Set<string> = new Set();
  /** Whether a host that knows the earlier ones has ever replied. It can also tell later hosts about this one. */
  #hasAskedHost = false;
  #hasCompletedPoll = false;
  /** The nodes that had a lease before this one hosted the kind, and so may have released a shard without asking it. */
  readonly #olderNodes: { readonly ids: ReadonlySet<string>; readonly drainedAt: number };

  /** Registers `respond` as the handler of the requests about `kind` that this node receives. */
  constructor(options: ExclusiveOptions, kind: string, respond: (request: PeriodRequest) => unknown) {
    this.#options = options;
    this.#topic = `${options.ownership.name}/${kind}`;
    this.#respond = respond;
    this.#kind = kind;
    const drainedAt = options.context.clock.now() + DRAIN_MAX_MS;
    this.#olderNodes = { ids: new Set(options.ownership.lease?.liveNodes), drainedAt };
    options.peers.periods?.topics.set(this.#topic, respond);
  }

  get isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** The other members that have neither left nor been declared down. */
  get liveMembers(): readonly string[] {
    return this.#options.peers.periods?.living() ?? [];
  }

  /** The members that have hosted the kind. Undefined until a poll is complete, because some may be missing. */
  get knownHosts(): readonly string[] | undefined {
    return this.#hasCompletedPoll ? [...this.#pastHosts] : undefined;
  }

  /** A host that has not replied for at least `SILENT_MEMBER_MS`. */
  get silentMember(): string | undefined {
    return this.liveMembers.find((node) => this.#silentMs(node) >= SILENT_MEMBER_MS && this.#pastHosts.has(node));
  }

  /** The node's clock, because a test may never advance that of its actors. */
  get #clock(): Clock {
    return this.#options.peers.periods?.clock() ?? this.#options.context.clock;
  }

  /**
   * Asks all members which shards they own. The requests are sent after this call, so no reply predates the call. Pass
   * `"members"` to find hosts that have not opened a shard yet.
   */
  pollOwnership(audience: Audience = "hosts"): Promise<OwnershipPoll> {
    return this.#nextPolls[audience] ??= Promise.resolve().then(() => {
      delete this.#nextPolls[audience];
      return this.#askAll(audience);
    });
  }

  /** Asks until a node replies. Returns undefined if the node has no result, has left, or is declared down. */
  async askUntilReplied<Q extends PeriodRequest>(node: string, request: Q): Promise<ResponseTo<Q> | undefined> {
    const { context: { clock }, peers } = this.#options;
    if (node === peers.self) return await this.#respond(request) as ResponseTo<Q> | undefined;
    const since = clock.now();
    while (this.liveMembers.includes(node) && !this.isClosed) {
      const reply = await this.#ask(node, request);
      if (reply !== undefined) return reply.answer;
      await this.pause(since);
    }
    return undefined;
  }

  /** Sends a request to all hosts, including this node. Waits at most `SILENT_MEMBER_MS` for their replies. */
  async announce(request: PeriodRequest): Promise<void> {
    const hosts = [this.#options.peers.self, ...this.liveMembers.filter((node) => this.#pastHosts.has(node))];
    const replies = Promise.all(hosts.map((node) => this.askUntilReplied(node, request)));
    await waitAtMost(this.#clock, SILENT_MEMBER_MS, replies);
  }

  /**
   * Resolves when another host counts this node as alive, or after `STUCK_MS`. If this node was declared down, it has
   * heard of that by then.
   */
  async untilRecognized(): Promise<void> {
    const { context: { clock }, peers } = this.#options;
    const since = clock.now();
    let isOver = false;
    const hosts = [...peers.hosts(this.#kind).keys()].filter((node) => node !== peers.self);
    const recognized = Promise.race(hosts.map(async (node) => {
      while (!isOver && !this.isClosed) {
        if ((await this.#ask(node, { about: "holdings" }))?.living.includes(peers.self)) return;
        await this.pause(since);
      }
    }));
    await waitAtMost(this.#clock, STUCK_MS, recognized);
    isOver = true;
  }

  /** Waits before the next attempt of something that was first tried at the time `since`. */
  async pause(since: number): Promise<void> {
    if (this.isClosed) return;
    const { clock } = this.#options.context;
    const pause = this.#sharedRetryDelay ??= new Delay(
      this.#clock,
      clock.now() - since < STUCK_MS ? RETRY_MS : PERIOD_POLL_MS,
    );
    await pause.over;
    if (this.#sharedRetryDelay === pause) this.#sharedRetryDelay = undefined;
  }

  /** Stops sending and handling requests. */
  close(): void {
    this.#closed.abort();
    this.#sharedRetryDelay?.end();
    this.#options.peers.periods?.topics.delete(this.#topic);
  }

  async #askAll(audience: Audience): Promise<OwnershipPoll> {
    const { peers } = this.#options;
    const foreignNode = this.#foreignNode();
    if (foreignNode !== undefined) return { kind: "incomplete", missing: foreignNode };
    const nodes = this.liveMembers;
    const asked = new Set([peers.self, ...nodes]);
    for (const node of this.#unansweredSince.keys()) if (!asked.has(node)) this.#unansweredSince.delete(node);
    this.#pastHosts = this.#pastHosts.intersection(asked);
    const replies = await this.#collectHoldings(nodes, audience);
    // Two first hosts learn of each other only from a member that has replied to both, as any two majorities ensure.
    const silent = nodes.filter((node) => replies.get(node) === undefined);
    if (!this.#hasAskedHost && 2 * silent.length >= asked.size) return { kind: "incomplete", missing: silent[0]! };
    const hosts = new Map([[peers.self, this.#respond({ about: "holdings" }) as OwnedShards]]);
    for (const node of nodes) {
      const reply = replies.get(node);
      if (reply === undefined && this.#patienceMs(node, audience) <= 0) continue;
      const missing = reply === undefined ? node : reply.living.find((other) => !asked.has(other));
      if (missing !== undefined) return { kind: "incomplete", missing };
      if (reply?.answer !== undefined) hosts.set(node, reply.answer);
    }
    this.#hasCompletedPoll = true;
    return { kind: "complete", hosts };
  }

  /**
   * A node that has a lease in the store but is not known as a member. It cannot be asked, and may still be draining a
   * shard whose claim it has released. A newer node knows of this one, and keeps its claims until it has drained.
   */
  #foreignNode(): string | undefined {
    const { context: { clock }, peers, ownership } = this.#options;
    if (clock.now() >= this.#olderNodes.drainedAt) return undefined;
    return ownership.lease?.liveNodes.values().find((id) => !peers.isMember(id) && this.#olderNodes.ids.has(id));
  }

  /** Asks `nodes` which shards they own, and returns the replies once no missing one is worth waiting for. */
  async #collectHoldings(
    nodes: readonly string[],
    audience: Audience,
  ): Promise<Map<string, PeriodReply<OwnedShards> | undefined>> {
    const { peers } = this.#options;
    const replies = new Map<string, PeriodReply<OwnedShards> | undefined>();
    let nextReply = Promise.withResolvers<void>();
    for (const node of nodes) {
      this.#ask(node, { about: "holdings" }).then((reply) => {
        replies.set(node, reply);
        if (reply?.answer !== undefined) this.#pastHosts.add(node);
        const knownHosts = reply?.answer?.knownHosts;
        this.#hasAskedHost ||= knownHosts !== undefined;
        for (const host of [...reply?.askers ?? [], ...knownHosts ?? []]) this.#pastHosts.add(host);
        nextReply.resolve();
      });
    }
    for (;;) {
      for (const node of peers.hosts(this.#kind).keys()) this.#pastHosts.add(node);
      for (const node of peers.periods?.askersOf(this.#topic) ?? []) this.#pastHosts.add(node);
      const waitMs = Math.max(0, ...nodes.map((node) => replies.has(node) ? 0 : this.#patienceMs(node, audience)));
      if (waitMs === 0) return replies;
      nextReply = Promise.withResolvers();
      await (waitMs === Infinity ? nextReply.promise : waitAtMost(this.#clock, waitMs, nextReply.promise));
    }
  }

  /**
   * How much longer a poll waits for a member. One that has never hosted the kind holds no shard, and is asked only
   * because it may know a new host. Two new hosts learn of each other from any host that both ask, so only the first
   * hosts need the other members.
   */
  #patienceMs(node: string, audience: Audience): number {
    if (this.#pastHosts.has(node)) return Infinity;
    // A rounding error may leave a delay that is too small to move a virtual clock.
    return this.#hasAskedHost && audience === "hosts" ? 0 : Math.ceil(SILENT_MEMBER_MS - this.#silentMs(node));
  }

  #silentMs(node: string): number {
    const now = this.#clock.now();
    return now - (this.#unansweredSince.get(node) ?? now);
  }

  async #ask<Q extends PeriodRequest>(node: string, request: Q): Promise<PeriodReply<ResponseTo<Q>> | undefined> {
    const { peers } = this.#options;
    if (!this.#unansweredSince.has(node)) this.#unansweredSince.set(node, this.#clock.now());
    // The request `"ends"` has no timeout. Its reply carries states, which may queue on a slow connection for any time,
    // and a repeated request would only lengthen that queue. The ask still fails if the connection is lost, or the node
    // is declared down.
    const options = { timeout: request.about === "ends" ? Infinity : REPLY_TIMEOUT_MS, signal: this.#closed.signal };
    const reply = await peers.periods!.ask(node, this.#topic, request, options);
    if (reply !== undefined) this.#unansweredSince.delete(node);
    return reply as PeriodReply<ResponseTo<Q>> | undefined;
  }
}
