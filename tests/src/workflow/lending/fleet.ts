// Simulated workers with a queue, whose steps record when and where they have run.

import type { WorkflowContext, WorkflowRef } from "../../../../src/durable/mod.ts";
import { shardOf } from "../../../../src/keyed/shard_of.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { type Job, Jobs, type Options, upTo, Workers } from "../../sharding/simulated_workers.ts";

/** One call of a step's function. */
export interface Work {
  readonly key: string;
  readonly step: string;
  readonly host: string;
  readonly at: number;
  /** When it has returned, was aborted, or has died with its process. */
  endedAt?: number;
  end?: "done" | "aborted" | "killed";
}

export interface Tools {
  readonly host: string;
  /** Takes `ms`, unless the signal aborts, and resolves with the name of the worker. */
  work(step: string, ms: number, signal?: AbortSignal): Promise<string>;
}
// deno-lint-ignore no-explicit-any
export type Code = (ctx: WorkflowContext<Job, any>, tools: Tools, job: Job) => Promise<unknown>;

const oneStep: Code = ({ step }, { work }, { ms }) => step("work", ({ signal }) => work("work", ms, signal));

export class Fleet extends Workers {
  readonly works: Work[] = [];
  readonly kills: { host: string; at: number }[] = [];
  /** What the code of each key has returned. */
  readonly results: Map<string, unknown> = new Map();
  readonly #code: Code;
  readonly #options: Options;
  readonly #shards: number;

  constructor(
    code: Code = oneStep,
    { shards = 8, seed = 7, forgets = true, ...options }: Options & {
      shards?: number;
      seed?: number;
      forgets?: boolean;
    } = {},
  ) {
    super(new AuditedStore({ shards, forgets }), seed);
    [this.#code, this.#options, this.#shards] = [code, options, shards];
  }

  /** Starts the workers, and waits until the placement is stable. */
  async open(...hosts: string[]): Promise<this> {
    for (const host of hosts) await this.join(host);
    await this.advance(12_000);
    return this;
  }

  /** Starts a worker, or starts it again. Keys that begin with "special" run the fleet's code. */
  join(host: string): Promise<void> {
    const special: Options["special"] = async (job, ctx) => {
      const work: Tools["work"] = (step, ms, signal) =>
        this.#work({ key: ctx.key, step, host, at: this.now }, ms, signal);
      this.results.set(ctx.key, await this.#code(ctx as never, { host, work }, job));
    };
    return this.add(host, { queue: { concurrency: 6 }, ...this.#options, special });
  }

  kill(host: string, isFast = true): void {
    this.crash(host, { isFast });
    this.kills.push({ host, at: this.now });
    for (const work of this.works) if (work.host === host) this.#end(work, "killed");
  }

  /** Starts `count` long jobs, and then a job of the same shard. Returns that job's key, and its shard's worker. */
  async behindLongJob(job: Job, longMs = 600_000, count = 1): Promise<{ key: string; owner: string }> {
    const shard = (key: string) => shardOf(key, this.#shards);
    const keysOf = (prefix: string) => upTo(200).map((n) => `${prefix}-${n}`).filter((key) => shard(key) === 0);
    const [long, key] = [keysOf("long").slice(0, count), keysOf("special")[0]!];
    await this.begin(long, { ms: longMs });
    await this.advance(1_000);
    await this.begin([key], job);
    return { key, owner: this.hostsOf(long[0]!)[0]! };
  }

  job(key: string, on = "a"): WorkflowRef<Job, void, never> {
    return this.entities.get(on)!.at(Jobs, key);
  }

  #work(work: Work, ms: number, signal: AbortSignal | undefined): Promise<string> {
    this.works.push(work);
    const { clock } = this.entities.get(work.host)!.system;
    return new Promise((resolve, reject) => {
      const timer = clock.schedule(ms, () => (this.#end(work, "done"), resolve(work.host)));
      signal?.addEventListener("abort", () => (timer.cancel(), this.#end(work, "aborted"), reject(signal.reason)));
    });
  }

  #end(work: Work, end: NonNullable<Work["end"]>): void {
    if (work.end === undefined) Object.assign(work, { end, endedAt: this.now });
  }
}
