// Simulated workers that run one kind of job, and record where each attempt has run.

import { ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem } from "../../../mod.ts";
import { durableStoresOf } from "../../../src/entities/inspection/inspection.ts";
import { Entities, type MemoryStore, type Workflow, workflow, type WorkflowContext } from "../../../src/durable/mod.ts";
import { assignShards } from "../../../src/sharding/placement/placement.ts";
import { shardOf } from "../../../src/keyed/shard_of.ts";
import { AuditedStore } from "../../support/audited.ts";

export interface Job {
  readonly ms: number;
  readonly steps?: number;
  /** If set, the first attempts of the last step fail: one, or as many as `failures` says. */
  readonly backoffMs?: number;
  readonly failures?: number;
  /** How long each failing attempt takes. */
  readonly failureMs?: number;
  /** If set, the job sleeps before each step but the first. */
  readonly sleepMs?: number;
}
export const Jobs: Workflow<Job, void> = workflow<Job, void>("job");
/** Options of `host`, and the code of the keys that begin with "special". */
export type Options =
  & { readonly special?: (job: Job, ctx: WorkflowContext<Job>) => Promise<unknown> }
  & Record<string, unknown>;
export const SHARDS = 64;
export const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

export class Workers extends Simulation {
  readonly attempts: { key: string; step: number; host: string; at: number }[] = [];
  readonly entities: Map<string, Entities> = new Map();
  readonly store: MemoryStore;

  constructor(store: MemoryStore = new AuditedStore({ shards: SHARDS }), seed = 7) {
    super({ seed });
    this.store = store;
  }

  /** Starts a worker with each of the options, and waits until the placement is stable. */
  static async with(options: Record<string, Options>, store?: MemoryStore): Promise<Workers> {
    const sim = new Workers(store);
    for (const [host, own] of Object.entries(options)) await sim.add(host, own);
    await sim.advance(7_000);
    return sim;
  }

  /** Starts a worker, or starts it again. */
  async add(host: string, options: Options): Promise<void> {
    this.entities.set(host, await this.#host(host, options));
  }

  #host(host: string, { special, ...options }: Options): Promise<Entities> {
    return this.start(host, async (process) => {
      const { clock } = process;
      const work = (ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["a:7000"]);
      const entities = await Entities.open(new ActorSystem({ clock }), { store: process.reach(this.store), node });
      entities.host(Jobs, async (job, ctx) => {
        const [{ ms, steps = 1, backoffMs, failures = 1, failureMs, sleepMs }, { step, sleep, key }] = [job, ctx];
        if (key.startsWith("special")) return void await special!(job, ctx);
        for (const n of upTo(steps)) {
          if (n > 0 && sleepMs !== undefined) await sleep(sleepMs);
          await step(`part ${n}`, async ({ attempt }) => {
            this.attempts.push({ key, step: n, host, at: this.now });
            if (backoffMs === undefined || n < steps - 1 || attempt > failures) return await work(ms);
            if (failureMs !== undefined) await work(failureMs);
            throw new Error("Not yet");
          }, backoffMs === undefined ? { tries: 1 } : { backoff: () => backoffMs });
        }
      }, { strict: true, maxSteps: 1, ...options });
      return entities;
    });
  }

  /** One key for each shard that the placement gives to a host. */
  keysOn(host: string, prefix = "job"): string[] {
    const all = upTo(1_000).map((n) => `${prefix}-${n}`);
    return assignShards("job", SHARDS, [...this.entities.keys()])
      .flatMap((place, index) => place === host ? all.find((key) => shardOf(key, SHARDS) === index)! : []);
  }

  async begin(keys: string[], job: Job): Promise<void> {
    await this.run(Promise.all(keys.map((key) => this.entities.get("a")!.at(Jobs, key).start(job))));
  }

  async finish(keys: string[], limitMs: number, on = "a"): Promise<void> {
    await this.run(Promise.all(keys.map((key) => this.entities.get(on)!.at(Jobs, key).result())), limitMs);
  }

  /** Shuts all workers down, which flushes log summaries that would otherwise appear during a later test. */
  async shutdown(): Promise<void> {
    await this.run(Promise.all(this.entities.values().map(({ system }) => system.shutdown())));
  }

  hostsOf(key: string): string[] {
    return this.attempts.filter((attempt) => attempt.key === key).map(({ host }) => host);
  }

  view(host: string): { readonly lentShards: number } {
    return durableStoresOf(this.entities.get(host)!.system).views[0]!;
  }

  get loans(): number {
    return this.entities.keys().reduce((sum, host) => sum + this.view(host).lentShards, 0);
  }
}
