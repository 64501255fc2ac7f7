/**
 * A store in memory that several systems of one test share, as nodes share a database.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { LEASE_MS } from "../../keyed/limits.ts";
import type { Batch } from "../batch.ts";
import { compareText, type KeyRange, keysIn } from "../../keyed/key_range.ts";
import type { FoundRun, RunRange, RunRow, RunTally, UndoneRange } from "../runs.ts";
import type { Lease, OwnedShard, SharedShard, SharedStore, TakeConditions, TakeResult } from "../shared_store.ts";
import type { Claim, CodeVersionRow, Commit, FirstState, StoredProjection } from "../store.ts";
import { newClaimId } from "../../keyed/claim_id.ts";
import { storeTime } from "../store_time.ts";
import { MemoryCodeVersions } from "./code_versions.ts";
import { lastEndedRuns, newestRuns, tallyOf } from "./runs.ts";
import { MemoryJobs } from "./jobs.ts";
import { MemoryShard, type MemoryStoreState } from "./shard.ts";

/** The shards of a `MemoryStore` and the leases of their nodes. */
export class SharedMemory implements SharedStore {
  readonly name = "memory";
  readonly shards: number;
  readonly #storeState: MemoryStoreState;
  readonly #now: () => number;
  readonly #timeline: string = newClaimId();
  readonly #shards: Map<string, OwnedMemoryShard> = new Map();
  readonly #codeVersions: MemoryCodeVersions = new MemoryCodeVersions();
  readonly #jobs: MemoryJobs = new MemoryJobs();
  /** Each node's last heartbeat. */
  readonly #heartbeats: Map<string, { readonly id: string; readonly at: number }> = new Map();
  #heartbeatCount = 0;

  constructor(storeState: MemoryStoreState, shards: number, clock: Clock) {
    this.#storeState = storeState;
    this.shards = shards;
    this.#now = storeTime(clock);
  }

  shard(kind: string, index: number): SharedShard {
    const id = `${kind}/${index}`;
    let shard = this.#shards.get(id);
    if (shard === undefined) {
      const lives = (node: string) => this.#isAlive(node);
      const context = { kind, index, timeline: this.#timeline, lives, jobs: this.#jobs };
      shard = new OwnedMemoryShard(this.#storeState, id, context);
      this.#shards.set(id, shard);
    }
    return shard;
  }

  renewLease(node: string): Promise<Lease> {
    const now = this.#now();
    const beatBefore = this.#heartbeats.get(node)?.id;
    const beat = `${++this.#heartbeatCount}`;
    this.#heartbeats.set(node, { id: beat, at: now });
    return Promise.resolve({
      now,
      nodes: [...this.#heartbeats.keys()].filter((one) => this.#isAlive(one)),
      timeline: this.#timeline,
      beat,
      beatBefore,
    });
  }

  endLease(node: string): Promise<void> {
    this.#heartbeats.delete(node);
    return Promise.resolve();
  }

  async tidy(now: number): Promise<void> {
    await Promise.all(this.#shards.values().map((shard) => shard.tidy(now)));
  }

  owned(kinds: readonly string[]): Promise<readonly OwnedShard[]> {
    const owned = [...this.#shards.values()].map((shard) => shard.owned);
    return Promise.resolve(owned.filter(({ kind, epoch }) => epoch > 0 && kinds.includes(kind)));
  }

  async keys(kind: string, range: KeyRange): Promise<readonly string[]> {
    const all = await Promise.all([...this.#shards.values()].map((shard) => shard.keys(kind, range)));
    return keysIn(all.flat(), range);
  }

  isIndexed(): Promise<boolean> {
    return Promise.resolve(true);
  }

  async findRuns(range: RunRange, statuses: readonly RunRow["status"][]): Promise<readonly FoundRun[]> {
    const all = await Promise.all(this.#shards.values().map((shard) => shard.findRuns(range, statuses)));
    return newestRuns(all.flat(), range.limit);
  }

  async findUndone(range: UndoneRange): Promise<readonly FoundRun[]> {
    const all = await Promise.all(this.#shards.values().map((shard) => shard.findUndone(range)));
    return lastEndedRuns(all.flat(), range.limit);
  }

  async tallyRuns(range: RunRange, status: RunRow["status"]): Promise<RunTally> {
    return tallyOf(await this.findRuns(range, [status]), range);
  }

  async overdueKinds(): Promise<readonly string[]> {
    const unownedShards = [...this.#shards.values()].filter(({ owned: { owner } }) =>
      owner === undefined || !this.#isAlive(owner)
    );
    const due = await Promise.all(unownedShards.map((shard) => shard.dueTimers(this.#now(), undefined)));
    return [...new Set(unownedShards.filter((_, at) => due[at]!.length > 0).map(({ owned }) => owned.kind))];
  }

  async unfinishedKinds(): Promise<readonly string[]> {
    return [...new Set((await Promise.all(this.#shards.values().map((shard) => shard.unfinishedKinds()))).flat())];
  }

  sendersTo(target: string): Promise<readonly string[]> {
    const senders = [...this.#shards].filter(([, shard]) => shard.hasTellTo(target));
    return Promise.resolve(senders.map(([id]) => id).sort(compareText));
  }

  async projections(): Promise<readonly StoredProjection[]> {
    const all = (await Promise.all(this.#shards.values().map((shard) => shard.projections()))).flat();
    return [...new Map(all.map((one) => [one.name, one])).values()].sort((a, b) => compareText(a.name, b.name));
  }

  async forgetCursor(projection: string): Promise<void> {
    await Promise.all(this.#shards.values().map((shard) => shard.forgetCursor(projection)));
  }

  releases(kind: string): Promise<readonly CodeVersionRow[]> {
    return Promise.resolve(this.#codeVersions.of(kind));
  }

  addRelease(kind: string, release: CodeVersionRow): Promise<void> {
    this.#codeVersions.add(kind, release);
    return Promise.resolve();
  }

  compactedActors(): Promise<number> {
    return Promise.resolve(0);
  }

  async firstStates(kind: string, from: string, lengthMax: number): Promise<readonly FirstState[]> {
    const all = await Promise.all([...this.#shards.values()].map((shard) => shard.firstStates(kind, from, lengthMax)));
    return all.flat().sort((a, b) => compareText(a.stream, b.stream));
  }

  #isAlive(node: string): boolean {
    return this.#now() - (this.#heartbeats.get(node)?.at ?? -Infinity) < LEASE_MS;
  }
}

/** A shard's identity, its store's timeline and jobs, and a liveness check for nodes. */
interface ShardContext {
  readonly kind: string;
  readonly index: number;
  readonly timeline: string;
  readonly jobs: MemoryJobs;
  readonly lives: (node: string) => boolean;
}

/** A shard in memory that the nodes of a cluster can take and release. */
class OwnedMemoryShard extends MemoryShard implements SharedShard {
  readonly id: string;
  readonly #context: ShardContext;
  #node: string | undefined;
  #run: number | undefined;
  #version = 0;

  constructor(storeState: MemoryStoreState, id: string, setting: ShardContext) {
    super(storeState, id, setting.jobs);
    this.id = id;
    this.#context = setting;
  }

  get owned(): OwnedShard {
    const { kind, index } = this.#context;
    return { kind, index, epoch: this.owner.epoch, owner: this.#node, version: this.#version };
  }

  async take(node: string, { over, run, version = 0, isNewest = false }: TakeConditions = {}): Promise<TakeResult> {
    const { epoch } = this.owner;
    const { lives, timeline } = this.#context;
    const isOwned = this.#node !== undefined && this.#node !== node && epoch !== over && lives(this.#node);
    if (isOwned || (version < this.#version && !isNewest)) {
      const ofRun = this.#run === undefined ? {} : { ownerRun: this.#run };
      return { owner: isOwned ? this.#node : undefined, ...ofRun, epoch, version: this.#version };
    }
    this.#node = node;
    this.#run = run;
    this.#version = Math.max(this.#version, version);
    return { version: this.#version, claim: { ...await this.claim(), timeline } };
  }

  override commit(claim: Claim, batch: Batch): Promise<Commit> {
    return claim.timeline === this.#context.timeline
      ? super.commit(claim, batch)
      : Promise.resolve({ kind: "went-back" });
  }

  override async settle(claim: Claim): ReturnType<SharedShard["settle"]> {
    const { endedAt, next } = await super.settle(claim);
    return { endedAt, next: next && { ...next, timeline: claim.timeline } };
  }

  override moveCursor(projection: string, id: number, claim?: Claim): Promise<void> {
    const isClaimValid = claim === undefined ||
      (claim.id === this.owner.id && claim.timeline === this.#context.timeline);
    return isClaimValid ? super.moveCursor(projection, id) : Promise.resolve();
  }

  release({ id }: Claim): Promise<void> {
    if (this.owner.id === id) this.#node = undefined;
    return Promise.resolve();
  }
}
