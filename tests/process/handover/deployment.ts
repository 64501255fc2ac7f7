/**
 * Replaces two processes that host counters with `handover`, while this process calls them.
 *
 * A few busy keys are asked all the time, and hold lock files, which reveal a second actor. The quiet keys are asked
 * once before the deployment and once after it.
 *
 * @module
 */

import { delay } from "@std/async";
import { ask } from "../../../mod.ts";
import type { Entities } from "../../../src/durable/mod.ts";
import { inFolder } from "../../support/folder.ts";
import { HANG_MS } from "../../support/patience.ts";
import { Program } from "../../support/program.ts";
import { Counters, type Discovery, join } from "./counters.ts";
import type { HostCommand, HostUsage } from "./host.ts";

const BUSY_KEYS = 20;
const BUSY_PAUSE_MS = 50;
const QUIET_CONCURRENCY = 500;

export interface DeploymentOptions {
  readonly quietKeys: number;
  /** A rolling deployment replaces one host at a time, and a blue-green one replaces both together. */
  readonly style: "rolling" | "blue-green";
  /** By default, the cluster has no store. */
  readonly discovery?: Discovery;
}

export interface DeploymentFaults {
  readonly wrongCounts: number;
  readonly overlaps: number;
  readonly failedAsks: readonly string[];
}

export const NO_FAULTS: DeploymentFaults = { wrongCounts: 0, overlaps: 0, failedAsks: [] };

/** The usage is that of all hosts during the deployment, without the loading of their modules. */
export interface DeploymentOutcome extends HostUsage {
  readonly faults: DeploymentFaults;
  readonly longestAskMs: number;
  /** What the hosts have logged. */
  readonly log: string;
}

/** The caller of the counters, which checks each reply against the previous one. */
class Traffic {
  readonly failedAsks: string[] = [];
  wrongCounts = 0;
  longestAskMs = 0;
  readonly #entities: Entities;
  readonly #counts: Map<string, number> = new Map();

  constructor(entities: Entities) {
    this.#entities = entities;
  }

  /** Asks each of `count` keys once. */
  async sweep(prefix: "busy" | "quiet", count: number): Promise<void> {
    await Promise.all(Array.from({ length: QUIET_CONCURRENCY }, async (_, first) => {
      for (let index = first; index < count; index += QUIET_CONCURRENCY) await this.#add(`${prefix}-${index}`);
    }));
  }

  /** Keeps asking the busy keys until `work` has ended. */
  async during(work: Promise<void>): Promise<void> {
    let isOver = false;
    const callers = Array.from({ length: BUSY_KEYS }, async (_, index) => {
      while (!isOver) {
        await delay(BUSY_PAUSE_MS);
        const startMs = performance.now();
        await this.#add(`busy-${index}`);
        this.longestAskMs = Math.max(this.longestAskMs, performance.now() - startMs);
      }
    });
    try {
      await work;
    } finally {
      isOver = true;
      await Promise.all(callers);
    }
  }

  async #add(key: string): Promise<void> {
    try {
      // The default timeout would cap the measured wait, and make the tests depend on the machine's speed.
      const count = await ask(this.#entities.at(Counters, key)).add({}, { timeout: HANG_MS });
      if (count !== (this.#counts.get(key) ?? 0) + 1) this.wrongCounts++;
      this.#counts.set(key, count);
    } catch (error) {
      this.failedAsks.push(`${key}: ${error}`);
    }
  }
}

/** Runs a command on the hosts concurrently, and returns the sum of their usage. */
async function run(command: HostCommand, hosts: readonly Program[]): Promise<HostUsage> {
  const usages = await Promise.all(hosts.map(async (host): Promise<HostUsage> => {
    await host.type(command);
    return JSON.parse(await host.until("cpuMs"));
  }));
  return usages.reduce((sum, usage) => ({ cpuMs: sum.cpuMs + usage.cpuMs, moves: sum.moves + usage.moves }));
}

async function replace(oldHosts: Program[], newHosts: Program[], batchSize: number): Promise<void> {
  for (let first = 0; first < oldHosts.length; first += batchSize) {
    await run("join", newHosts.slice(first, first + batchSize));
    await run("close", oldHosts.slice(first, first + batchSize));
  }
}

/** Ends a host, and returns its log. */
async function end(host: Program): Promise<string> {
  await host[Symbol.asyncDispose]();
  return (await host.ended()).stderr;
}

/** Plays one deployment. */
export function deploy(options: DeploymentOptions): Promise<DeploymentOutcome> {
  return inFolder(async (lockFolder) => {
    await using stack = new AsyncDisposableStack();
    const { entities, discovery } = await join(options.discovery ?? { seeds: [] }, stack);
    const args = ["--allow-all", import.meta.resolve("./host.ts"), JSON.stringify(discovery), lockFolder];
    const hosts = Array.from({ length: 4 }, () => stack.use(new Program(...args)));
    const oldHosts = hosts.slice(0, 2);
    const newHosts = hosts.slice(2);
    const traffic = new Traffic(entities);
    await run("join", oldHosts);
    await traffic.sweep("busy", BUSY_KEYS);
    await traffic.sweep("quiet", options.quietKeys);

    const before = await run("report", hosts);
    await traffic.during(replace(oldHosts, newHosts, options.style === "rolling" ? 1 : oldHosts.length));
    const after = await run("report", hosts);

    await traffic.sweep("busy", BUSY_KEYS);
    await traffic.sweep("quiet", options.quietKeys);
    await run("close", newHosts);
    const overlaps = hosts.flatMap(({ lines }) => lines).filter((line) => line === "overlap").length;
    return {
      faults: { wrongCounts: traffic.wrongCounts, overlaps, failedAsks: traffic.failedAsks },
      longestAskMs: traffic.longestAskMs,
      cpuMs: after.cpuMs - before.cpuMs,
      moves: after.moves - before.moves,
      log: (await Promise.all(hosts.map(end))).join(""),
    };
  });
}
