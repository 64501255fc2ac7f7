/**
 * Processes under load, and the audit of all that their clients and their projections saw.
 *
 * @module
 */

import { delay } from "@std/async";
import { SeededRandom } from "../../../src/testing/spi.ts";
import { check, checkProjected, checkTellOrder, type Final } from "../../support/consistency/checker.ts";
import {
  type Contents,
  type Operation,
  perform,
  pick,
  type Projected,
  randomRequest,
  type Request,
  TARGETS,
} from "../../support/consistency/workload.ts";
import type { Gap } from "./database.ts";
import { Host, type HostOptions } from "./host.ts";

const REQUESTS_PER_SECOND = 50;

/** How long the last transfers and events may take to arrive: a failed one is tried again after up to a minute. */
const SETTLE_MS = 90_000;

const now = () => performance.now();

/** One run of the workload. `await using` kills its processes. */
export class Trial implements AsyncDisposable {
  readonly hosts: Host[] = [];
  readonly #events: string[] = [];
  readonly #incidents: string[] = [];
  readonly #batches: (readonly Projected[])[] = [];

  /** Adds a machine, whose process does not run yet. */
  add(options: Omit<HostOptions, "onEvent" | "onProblem">): Host {
    const host = new Host({
      ...options,
      onEvent: (kind) => this.#events.push(kind),
      onProjected: (batch) => this.#batches.push(batch),
      onProblem: (text) => this.#incidents.push(`${Math.round(now())} ms, ${text}`),
    });
    this.hosts.push(host);
    return host;
  }

  /** Starts the processes that do not run. */
  async startAll(): Promise<void> {
    const seeds = this.hosts.map(({ fromPeers }) => fromPeers.addr);
    await Promise.all(this.hosts.map((host) => host.start(seeds)));
  }

  /** Sends requests while `during` is pending. It waits for no answer, so a hung node does not lessen the load. */
  async load(seed: number, during: Promise<unknown>): Promise<Operation[]> {
    const random = new SeededRandom(seed);
    const anyHost = () => pick(random, this.hosts.filter(({ isServing }) => isServing)) ?? this.hosts[0]!;
    const operations: Promise<Operation>[] = [];
    let isOver = false;
    const end = () => void (isOver = true);
    during.then(end, end);
    while (!isOver) {
      // They come in bursts, so that they overlap in calm times, too.
      for (let n = 0; n < REQUESTS_PER_SECOND / 5; n++) {
        const request = sometimesLater(randomRequest(random, operations.length + 1), random.next());
        operations.push(perform(request, now, () => anyHost().send(request)));
      }
      await delay(200);
    }
    await during;
    return await Promise.all(operations);
  }

  /** Waits until all has arrived, prints what happened, and returns the anomalies. */
  async audit(history: readonly Operation[], gaps: readonly Gap[] = []): Promise<string[]> {
    const mayBeLost = ({ startedAt, endedAt, result }: Operation) =>
      result !== "failed" && gaps.some(({ from, to }) => endedAt >= from && startedAt <= to);
    const certain = history.map((one): Operation => mayBeLost(one) ? { ...one, result: "unknown" } : one);
    const lost = new Set(history.flatMap((one) => mayBeLost(one) && "id" in one.message ? one.message.id : []));
    let problems: string[];
    const end = now() + SETTLE_MS;
    do {
      await delay(10_000);
      const finals = await this.#finals();
      const projected = checkProjected(this.#batches, finals, lost);
      problems = [...check(certain, finals), ...checkTellOrder(history, finals), ...projected];
    } while (problems.length > 0 && now() < end);
    const results = history.map(({ result }) => typeof result === "string" ? result : "answered");
    console.log(`${this.#events.length} events (${tally(this.#events)})`);
    console.log(`${history.length} operations (${tally(results)}); ${this.#batches.flat().length} events projected`);
    if (gaps.length > 0) console.log(`${lost.size} changes were made while the replica was behind, and may be lost`);
    return [...this.#incidents, ...problems];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.hosts.map((host) => host[Symbol.asyncDispose]()));
  }

  /** Reads the actors. Messages would wake shards whose timers nobody runs, so this comes only after a pause. */
  #finals(): Promise<Final[]> {
    return Promise.all(TARGETS.map(async (target) => {
      return { ...target, contents: await this.hosts[0]!.send<Contents>({ ...target, message: { type: "dump" } }) };
    }));
  }
}

/** Prints the anomalies, and returns the exit code. */
export function verdict(problems: readonly string[]): number {
  for (const problem of problems.slice(0, 30)) console.log(problem);
  if (problems.length > 0) console.log(`${problems.length} anomalies`);
  else console.log("The history is linearizable, and every tell, timer and event has arrived");
  return problems.length === 0 ? 0 : 1;
}

/** How often each name occurs. */
export function tally(names: readonly string[]): string {
  return [...Map.groupBy(names, (name) => name)].map(([name, { length }]) => `${name}: ${length}`).join("; ");
}

/** Lets a third of the transfers wait for a timer of up to 3 s. */
function sometimesLater(request: Request, chance: number): Request {
  if (request.message.type !== "transfer" || chance > 1 / 3) return request;
  return { ...request, message: { ...request.message, afterMs: Math.ceil(chance * 9_000) } };
}
