/**
 * Takes shards for this node, and runs their actors.
 * @module
 */

import { runtimeOf } from "../../actor/system.ts";
import { sleep } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { ShardLostError, ShardMovedError } from "../../keyed/errors.ts";
import { BLOCKED } from "../../keyed/limits.ts";
import { EarlierTells } from "../delivery/earlier_tells.ts";
import { type Hosting, isHostedWorkflow } from "../shard/features.ts";
import { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import type { HistoryStore } from "../projection/projection.ts";
import { Shard } from "../shard/shard.ts";
import { UndeletedTells } from "../delivery/tell_deleter.ts";
import { TimerPermits } from "../delivery/timer_permits.ts";
import { shardOf } from "../../keyed/shard_of.ts";
import type { SharedShard } from "../../store/shared_store.ts";
import type { Claim } from "../../store/store.ts";
import { keyOf, kindOf } from "../../keyed/entity_id.ts";
import type { LeasedSharding } from "../leases/leased_sharding.ts";
import { forwardingOf } from "./forwarding.ts";
import { LazyShard } from "./lazy_shard.ts";
import { LeasedWriter } from "../leases/leased_writer.ts";
import { CLAIM_RETRY_MS } from "../../sharding/limits.ts";
import type { LocalShard, OwnedElsewhere, TakeOptions } from "../../sharding/placement/own_shards.ts";
import type { ShardedKind } from "../../sharding/routing/sharded_kind.ts";
import type { ShardedProjection } from "../projection/sharded_projection.ts";
import { UnhandledTells } from "./unhandled_tells.ts";

/** A claimed shard, with its handle in the store. */
interface ClaimedShard {
  readonly index: number;
  readonly shard: SharedShard;
  readonly claim: Claim;
  /** See `SharedShardHost.followsRestart`. */
  readonly followsRestart: boolean;
  /** Whether this node's lease has stayed valid since the shard was claimed. */
  readonly hasLeaseHeld: () => boolean;
}

/** A shard that this node has lost. `lastClaim` differs from `claim` if resolving an in-doubt commit renewed it. */
interface LostShard extends ClaimedShard {
  readonly local: LocalShard;
  readonly lastClaim: Claim;
}

export interface ClaimsOptions extends LeasedSharding {
  /** Whether any node hosts a kind. */
  readonly isHosted: (kind: string) => boolean;
  readonly projections: Iterable<ShardedProjection>;
  /** Called when this node can no longer write a shard that it had under `claim`. */
  readonly lost: (claim: Claim, error: ShardLostError) => void;
}

/** Returns the code version that this node advertises for a kind. Versions start at 1. */
export function versionOf(hosting: Hosting): number {
  return isHostedWorkflow(hosting) ? hosting.versionRank : hosting.version + 1;
}

/** Claims shards in the store, and opens them. */
export class Claims {
  /**
   * Keeps an overdue timer from overtaking tells that were stored earlier. It is set only without a cluster, because it
   * needs the outboxes of all shards in this process.
   */
  readonly earlierTells: EarlierTells | undefined;
  readonly #options: ClaimsOptions;
  /**
   * The permits that limit concurrent timer deliveries, by kind. A kind's shards share them, because all their timers
   * may be due together.
   */
  readonly #timerPermitsByKind: Map<string, TimerPermits> = new Map();
  /**
   * The shards that were lost while they were open, as `kind/index`. `expectTells` skips them, because each was already
   * registered with `earlierTells`, together with the receivers of its tells.
   */
  readonly #lostWhileOpen: Set<string> = new Set();
  readonly #undeletedTells: UndeletedTells = new UndeletedTells();
  /** Without a cluster, the process that has last taken each kind over. It keeps the kind until its lease ends. */
  readonly #takenOverBy: Map<string, string> = new Map();

  constructor(options: ClaimsOptions) {
    this.#options = options;
    this.earlierTells = options.peers.isAlone ? new EarlierTells() : undefined;
  }

  /** Makes timers wait for the tells that the shards of a newly hosted kind may have stored. */
  expectTells(name: string, { own }: ShardedKind): void {
    this.earlierTells?.expect(name, () => {
      const indexes = Array.from({ length: this.#options.shards }, (_, index) => index);
      const unreadIndexes = indexes.filter((index) => !this.#lostWhileOpen.has(`${name}/${index}`));
      return Promise.allSettled(unreadIndexes.map((index) => own.takeAndCheck(index)));
    });
  }

  /** Claims a shard, unless another node owns it. */
  async take(
    name: string,
    index: number,
    { over, isBackground }: TakeOptions = {},
  ): Promise<LocalShard | OwnedElsewhere> {
    const { context: { emit, eventLoop }, peers, kinds, hosted, balancer, store, heartbeat, grace } = this.#options;
    const [kind, hosting] = [kinds.get(name)!, hosted.get(name)!];
    if (heartbeat.isLeaseExpired) await heartbeat.checkLease();
    const successor = this.#takenOverBy.get(name);
    if (successor !== undefined && heartbeat.liveNodes.has(successor)) return { owner: successor };
    const blockedMs = peers.isAlone ? 0 : eventLoop.blockedMs(name);
    const mayHaveOwnerInGrace = blockedMs > 0 || grace.spared.size > 0;
    const spared = mayHaveOwnerInGrace ? await this.#findOwnerInGracePeriod(name, index, blockedMs) : undefined;
    if (spared !== undefined) return { owner: spared };
    const holds = heartbeat.watchFreshLease();
    const shard = store.shard(name, index);
    // In-memory actors store no data, so a host with any code version may claim their shard.
    const claimOptions = hosting instanceof InMemoryKind
      ? { isNewest: true, isInMemory: true, run: peers.selfRun }
      : { over, version: versionOf(hosting), isNewest: kind.isNewest(versionOf(hosting)) };
    let claimResult = await shard.take(peers.self, claimOptions);
    if (claimResult.owner !== undefined && this.#hasEnded(claimResult.owner, claimResult.ownerRun)) {
      claimResult = await shard.take(peers.self, { ...claimOptions, over: claimResult.epoch });
    }
    kind.setVersions([{ index, version: claimResult.version }]);
    const { claim, owner } = claimResult;
    if (peers.isAlone && owner !== undefined && !peers.hasEnded(owner)) this.#giveWay(name, owner);
    if (claim === undefined) return { owner };
    emit({ kind: "shard-taken", entity: name, shard: index });
    if (hosting instanceof InMemoryKind) {
      const release = () => heartbeat.release(shard, claim);
      return balancer.exclusive.get(name)!.take(index, { holds, release, epoch: claim.epoch });
    }
    const followsRestart = heartbeat.followsRestart(claim);
    const claimed = { index, shard, claim, followsRestart, hasLeaseHeld: heartbeat.watchLease() };
    const isOfWorkflows = isHostedWorkflow(hosting);
    // Two types of shard never start dormant. A shard with indexes must open, because each owner has to build or
    // confirm them. A shard of a built-in kind must open, because its actors keep state in memory.
    if (!isOfWorkflows && (hosting.isBuiltIn || hosting.indexes.length > 0)) {
      return this.#openDurable(kind, hosting, claimed);
    }
    const isProjected = [...this.#options.projections].some((projection) => projection.kind === name);
    return new LazyShard({
      store: shard,
      claim,
      isOfWorkflows,
      // A borrowed shard opens immediately, because the work-stealing policy needs to know its load.
      isAwake: !isBackground || isProjected || kind.borrowed.has(index),
      now: () => heartbeat.now(),
      open: (last, lazy) => this.#openDurable(kind, hosting, { ...claimed, claim: last }, lazy),
      release: (last) => heartbeat.release(shard, last),
      lost: (error, lazy) =>
        this.#handleLostShard(kind, hosting, { ...claimed, local: lazy, lastClaim: lazy.claim }, error),
    });
  }

  /** Leaves a kind to a later process. Its messages wait meanwhile, as in an outage. */
  #giveWay(name: string, successor: string): void {
    if (this.#takenOverBy.get(name) === successor) return;
    this.#takenOverBy.set(name, successor);
    const { context: { system }, store } = this.#options;
    const message = `Another process has taken over "${name}" in ${store.name}. This one takes it back when that has ` +
      `ended, and its calls wait until then. The other process is ${successor}`;
    runtimeOf(system).reports.warn({ code: "taken-over", subject: name, message }, store.name);
  }

  /**
   * Whether the process that has claimed a shard is known to have ended. Its node may have restarted without this one's
   * knowledge, and no commit fences in-memory actors, so their claims name the `run`.
   */
  #hasEnded(owner: string, run: number | undefined): boolean {
    const { peers } = this.#options;
    return peers.hasEnded(owner) && (run === undefined || run === peers.runOf?.(owner));
  }

  /**
   * Returns the current owner of a shard if this node should not claim the shard yet. There are two reasons:
   *
   * First, this node may have promised the owner a grace period in a store outage.
   *
   * Second, a step of this kind has recently blocked this node's event loop for `blockedMs`, so the owner may be silent
   * for the same reason. The store accepts the owner's late result until the shard is claimed, whereas a claim would
   * rerun the step and block the claiming node too.
   */
  async #findOwnerInGracePeriod(name: string, index: number, blockedMs: number): Promise<string | undefined> {
    const { peers, store, heartbeat, grace } = this.#options;
    const owner = (await store.owned([name])).find((row) => row.index === index)?.owner;
    if (owner === undefined || owner === peers.self || peers.hasEnded(owner)) return undefined;
    if (grace.spared.has(owner)) return owner;
    return heartbeat.silentMs(owner) < Math.min(2 * blockedMs, BLOCKED.graceMaxMs) ? owner : undefined;
  }

  /** Opens a claimed shard. `lazy` is its wrapper, if the shard opens on demand. */
  #openDurable(kind: ShardedKind, hosting: Hosting, claimed: ClaimedShard, lazy?: LazyShard): Shard {
    const { index, shard, claim, followsRestart, hasLeaseHeld } = claimed;
    const { context, peers, shards, routes, projections, store, heartbeat, grace } = this.#options;
    const owns = (key: string): boolean => shardOf(key, shards) === index;
    const dueTimers = this.#timerPermitsByKind.get(hosting.name) ?? new TimerPermits(context.clock);
    this.#timerPermitsByKind.set(hosting.name, dueTimers);
    const writer = new LeasedWriter({
      store: shard,
      heartbeat,
      grace,
      clock: context.clock,
      hasLeaseHeld,
      shard: () => opened,
    });
    const opened: Shard = new Shard({
      ...context,
      store: shard,
      claim,
      keys: (name, range) => store.keys(name, range),
      now: () => heartbeat.now(),
      shared: {
        id: shard.id,
        followsRestart,
        owns,
        routes,
        isHosted: this.#options.isHosted,
        nodes: {
          self: this.#options.peers.self,
          hostsOf: (name) => this.#options.balancer.hostsOf(name).keys(),
          isLive: (node) => heartbeat.liveNodes.has(node),
        },
        isNodeLeaving: this.#options.isLeaving,
        dueTimers,
        earlierTells: this.earlierTells,
        history: projectionHistoryOf(shard, index, shards, () => opened.gate.claim),
        writer,
        unconfirmed: () => writer.unconfirmed(),
        afterOutage: (listener) => heartbeat.afterOutage(listener),
        ...forwardingOf(kind, { name: hosting.name, index, peers }),
        tellLookup: new UnhandledTells(store, (entityId) => kindOf(entityId) === hosting.name && owns(keyOf(entityId))),
        undeletedTells: this.#undeletedTells,
        release: (last) => heartbeat.release(shard, last),
      },
      closed: (cause, receivers) => {
        if (!(cause instanceof ShardLostError) || cause instanceof ShardMovedError) return;
        this.#lostWhileOpen.add(`${hosting.name}/${index}`);
        if (receivers?.size !== 0) this.earlierTells?.expect(shard.id, () => this.#reclaim(kind, index), receivers);
        this.#handleLostShard(
          kind,
          hosting,
          { ...claimed, local: lazy ?? opened, lastClaim: opened.gate.claim },
          cause,
        );
      },
    });
    opened.host(hosting);
    for (const projection of projections) if (projection.kind === hosting.name) projection.add(index, opened);
    return opened;
  }

  /** Reclaims a lost shard to deliver its tells. Retries until that succeeds, or this process stops taking shards. */
  async #reclaim({ own }: ShardedKind, index: number): Promise<void> {
    const { context: { clock }, isLeaving } = this.#options;
    for (;;) {
      await own.takeAndCheck(index).catch(ignore("The claim reports its failure"));
      if (own.has(index) || isLeaving()) return;
      await sleep(clock, CLAIM_RETRY_MS);
    }
  }

  #handleLostShard(
    kind: ShardedKind,
    hosting: Hosting,
    { index, shard, claim, local, lastClaim }: LostShard,
    error: ShardLostError,
  ): void {
    const { context: { emit }, heartbeat, lost } = this.#options;
    emit({ kind: "shard-lost", entity: hosting.name, shard: index, error });
    // Release the claim, because the store may still list this node as the owner, and the actors cannot stop until a
    // new owner has their messages. A borrowed workflow shard is the exception, as when it is lost in a database
    // restart: its jobs have started here, so this node keeps the claim and takes the shard again.
    const keepsClaim = isHostedWorkflow(hosting) && kind.borrowed.has(index);
    if (!keepsClaim) heartbeat.release(shard, lastClaim);
    kind.own.lost(index, local);
    lost(claim, error);
  }
}

/**
 * One shard's events, for projections. A projection covers all shards, so ids are mapped to be unique across shards
 * while keeping their order within each.
 */
function projectionHistoryOf(store: SharedShard, index: number, shards: number, claim: () => Claim): HistoryStore {
  const toGlobalId = (id: number) => id * shards + index;
  const toShardId = (id: number) => Math.floor(id / shards);
  return {
    history: async (kind, afterId) => {
      const { events, lastId, isLast } = await store.history(kind, toShardId(afterId));
      return {
        events: events.map((event) => ({ ...event, id: toGlobalId(event.id) })),
        lastId: toGlobalId(lastId),
        isLast,
      };
    },
    cursor: async (projection) => toGlobalId(await store.cursor(projection)),
    moveCursor: async (projection, id) => {
      // Resolving a commit with an unknown outcome replaces the claim, and the store ignores a write under the old one.
      // So repeat the write if the claim has changed meanwhile.
      for (let used: Claim | undefined; used?.id !== claim().id;) {
        await store.moveCursor(projection, toShardId(id), used = claim());
      }
    },
  };
}
