/**
 * Simulated hosts, which speak the real wire protocol in virtual time. Each host runs a node, and optionally entities,
 * a server, and a client of every other host's server, so that one fault meets all paths.
 * @module
 */

import type { Clock } from "@cinema/cinema";
import { Simulation } from "@cinema/cinema/testing";
import type { RestartingStore } from "../../../src/sharding/restarting_store.ts";
import { AuditedStore } from "../../../support/audited.ts";
import type { History } from "../runner/history.ts";
import type { Departure, Fault } from "./faults.ts";
import { inject } from "./inject.ts";
import { Run, type Workload } from "./run.ts";
import { type FleetSetup, STORE_HOST, storeSetupOf } from "./setup.ts";
import { startStore } from "./store.ts";

/** The laws that need no workload, which the fleet checks itself. */
export const FLEET_LAWS = {
  "members agree": "Some time after the last fault, every node lists exactly the living nodes, and all as up.",
  "a shutdown ends": "A process that shuts down in the order of the manual comes to its end.",
  "a shutdown leaves nothing": "After its shutdown, a process has no actor, timer or connection.",
} as const;

/** A fault that has happened, with its duration. Laws that hold only without some faults look these up. */
export interface Trouble {
  readonly kind: Fault["kind"] | "start";
  /** A fault of links lies between the first of these and each of the others. */
  readonly hosts: readonly string[];
  readonly from: number;
  to: number;
}

const SHORTEST_DELAY_MS = 0.2;
const AGREEMENT_MS_MAX = 90_000;
const LOOK_MS = 500;
const EXIT_MS_MAX = 120_000;
const POLL_MS = 50;
/** The names of hosts that replace others. */
const SUCCESSORS = [..."mnopqrstuvw"];

/** The processes of a history, and the agenda of what will happen to them. */
export class Fleet {
  readonly sim: Simulation;
  readonly setup: FleetSetup;
  readonly history: History;
  readonly runs: Run[] = [];
  readonly troubles: Trouble[] = [];
  /** The version of the code that new processes run. */
  release = 0;
  /** A clock that no fault stops. Like the store, it exists once `play()` has been called. */
  clock!: Clock;
  storeServer!: RestartingStore;
  readonly #workload: Workload;
  /** For each host that a plan can name, the one that stands in its place now. */
  readonly #places: Map<string, string>;
  readonly #agenda: { readonly at: number; readonly act: () => unknown }[] = [];
  #unsharedStore: AuditedStore | undefined;
  #successors = 0;

  constructor(seed: number, setup: FleetSetup, history: History, workload: Workload) {
    this.sim = new Simulation({ seed, delayMs: [SHORTEST_DELAY_MS, setup.delayMs] });
    this.setup = setup;
    this.history = history;
    this.#workload = workload;
    this.#places = new Map(setup.hosts.map((host) => [host, host]));
    history.now = () => this.sim.now;
  }

  get living(): Run[] {
    return this.runs.filter(({ endedAt }) => endedAt === Infinity);
  }

  get up(): Run[] {
    return this.runs.filter(({ state }) => state === "up");
  }

  /** The hosts that should be running, which new nodes take as their seeds. */
  get hosts(): string[] {
    return [...this.#places.values()];
  }

  /** The host itself, or its successor if it has been replaced. */
  hostFor(host: string): string {
    return this.#places.get(host) ?? host;
  }

  runOf(host: string): Run | undefined {
    return this.living.find((run) => run.host === host);
  }

  /** The faults between two times; with `hosts`, only those that touch one of them. */
  troublesIn(from: number, to: number, hosts?: readonly string[]): Trouble[] {
    return this.troubles.filter((trouble) =>
      trouble.from <= to && trouble.to >= from && (hosts?.some((host) => trouble.hosts.includes(host)) ?? true)
    );
  }

  /** The faults between two times that hit one of two hosts itself, or the link between them. */
  troublesBetween(from: number, to: number, one: string, other: string): Trouble[] {
    return this.troublesIn(from, to, [one, other]).filter(({ hosts }) =>
      hosts.length === 1 || ([one, other].includes(hosts[0]!) && hosts.includes(one) && hosts.includes(other))
    );
  }

  /** Plans something for a virtual time. */
  at(at: number, act: () => unknown): void {
    this.#agenda.splice(this.#agenda.findLastIndex((entry) => entry.at <= at) + 1, 0, { at, act });
  }

  /** Plans something that the process of a host does, unless the host is down or still starts. */
  inProcess(at: number, host: string, act: (run: Run) => unknown): void {
    this.at(at, () => {
      const run = this.runOf(this.hostFor(host));
      run?.process.clock.schedule(0, () => run.state === "starting" || act(run));
    });
  }

  /** Plans something for the first moment at which a condition holds. */
  once(holds: () => boolean, act: () => unknown): void {
    this.at(this.sim.now + POLL_MS, () => holds() ? act() : this.once(holds, act));
  }

  /** Starts the hosts, and plays all that is planned. Then it waits until the nodes agree on the members. */
  async play(): Promise<void> {
    this.clock = await this.sim.start("world", ({ clock }) => clock);
    this.storeServer = startStore(storeSetupOf(this.setup), this.clock);
    for (const host of this.setup.hosts) await this.start(host);
    await this.#playAgenda();
    const startedAt = this.sim.now;
    while (!this.#isAgreed && this.sim.now < startedAt + AGREEMENT_MS_MAX) await this.advance(LOOK_MS);
    this.history.cover("members agree");
    if (this.#isAgreed) return;
    const views = this.living.map(({ name, state, node }) => `${name} (${state}): ${node.members.map(showMember)}`);
    this.history.violate("members agree", views.join("; "));
  }

  /** Lets at least `ms` pass, and plays all that is planned. */
  async advance(ms: number): Promise<void> {
    this.at(this.sim.now + ms, () => {});
    await this.#playAgenda();
  }

  /** Shuts every process down in turn. */
  async close(): Promise<void> {
    for (const run of this.living) {
      this.leave(run, { drainsFirst: false, timeout: 10_000, ms: null });
      await this.#playAgenda();
    }
  }

  inject(fault: Fault): void {
    inject(this, fault);
  }

  /** Records a fault that starts now. The agenda lasts until it is over, and then calls `heal`. */
  trouble(kind: Trouble["kind"], hosts: readonly string[], ms: number, heal: () => void = () => {}): Trouble {
    const trouble = { kind, hosts, from: this.sim.now, to: this.sim.now + ms };
    this.troubles.push(trouble);
    if (ms < Infinity) this.at(trouble.to, heal);
    return trouble;
  }

  /** Chooses a new host that takes the place of `host`. */
  replace(host: string): string {
    const successor = SUCCESSORS[this.#successors++] ?? `host-${this.#successors}-`;
    for (const [place, holder] of this.#places) if (holder === host) this.#places.set(place, successor);
    return successor;
  }

  /** Starts a process, without waiting until it is up. Only an entry of the agenda may call this, and must await it. */
  start(host: string): Promise<Run> {
    if (!this.hosts.includes(host)) this.#places.set(host, host);
    this.setStoreDelay(host);
    return this.sim.start(host, (process) => {
      const count = this.runs.filter((run) => run.host === host).length + 1;
      const surroundings = { setup: this.setup, history: this.history, workload: this.#workload };
      const run = new Run(
        process,
        { count, release: this.release },
        {
          ...surroundings,
          store: this.setup.entities === "alone" ? this.#unsharedStore ??= new AuditedStore() : this.storeServer.store,
        },
      );
      const trouble = this.trouble("start", [host], Infinity);
      const endTrouble = () => trouble.to = Math.min(trouble.to, this.sim.now);
      this.runs.push(run);
      run.ended.promise.then(endTrouble);
      run.boot(this.hosts).then(() => {
        endTrouble();
        if (this.runs.length > this.setup.hosts.length) this.history.note("", `${run.name} is up`);
      });
      return run;
    });
  }

  /** Shuts a process down, checks that nothing is left, and lets it exit. */
  leave(run: Run, departure: Departure): void {
    const trouble = this.trouble("leave", [run.host], Infinity);
    run.state = "leaving";
    run.leavesAt = this.sim.now;
    run.process.clock.schedule(0, () => run.shutDown(departure));
    const isOver = () => run.state === "killed" || run.stage === "done" || this.sim.now > run.leavesAt + EXIT_MS_MAX;
    this.once(isOver, () => {
      trouble.to = this.sim.now;
      if (run.state === "killed") return;
      this.#judgeShutdown(run);
      this.history.note("", `${run.name} exits`);
      this.end(run, "left", { isSilent: false, ms: departure.ms });
    });
  }

  /** Ends a process. After `ms`, another one starts, with `isRenamed` on a new host. */
  end(run: Run, state: "killed" | "left", how: { isSilent: boolean; ms: number | null; isRenamed?: boolean }): void {
    run.state = state;
    run.endedAt = this.sim.now;
    run.ended.resolve(!how.isSilent);
    this.sim.crash(run.host, { isFast: !how.isSilent });
    if (how.ms === null) return;
    const host = how.isRenamed ? this.replace(run.host) : run.host;
    this.at(this.sim.now + how.ms, () => this.start(host));
  }

  /** Sets the longest delay between a host and the store, by default to the usual one. */
  setStoreDelay(host: string, longestMs: number = storeSetupOf(this.setup).delayMs): void {
    this.setDelay(host, STORE_HOST, longestMs);
    this.setDelay(STORE_HOST, host, longestMs);
  }

  /** Sets the longest delay from one host to another, by default to the usual one. */
  setDelay(from: string, to: string, longestMs: number = this.setup.delayMs): void {
    this.sim.setDelay([Math.max(SHORTEST_DELAY_MS, longestMs / 20), longestMs], [from], [to]);
  }

  get #isAgreed(): boolean {
    const expected = this.living.map(({ host }) => `${host} up`).sort().join();
    return this.living.every(({ state, node }) => {
      const listed = node.members.filter(({ status }) => status === "up" || status === "suspect");
      return state === "up" && listed.map(showMember).sort().join() === expected;
    });
  }

  /** A process may add an earlier entry while time passes, so each look takes the first entry anew. */
  async #playAgenda(): Promise<void> {
    while (this.#agenda.length > 0) {
      const stepMs = this.setup.entities === "alone" && this.living.length === 0 ? Infinity : LOOK_MS;
      await this.sim.advance(Math.max(0, Math.min(stepMs, this.#agenda[0]!.at - this.sim.now)));
      this.#workload.look?.();
      if (this.#agenda[0]!.at <= this.sim.now + 1e-6) await this.#agenda.shift()!.act();
    }
  }

  #judgeShutdown(run: Run): void {
    const { name, stage, leftovers } = run;
    if (stage !== "done") return this.history.violate("a shutdown ends", `${name} is stuck in ${stage}`, name);
    this.history.cover("a shutdown ends", "a shutdown leaves nothing");
    if (leftovers.length === 0) return;
    this.history.violate("a shutdown leaves nothing", `${name} has left ${leftovers}`, name);
  }
}

function showMember({ id, status }: { id: string; status: string }): string {
  return `${id} ${status}`;
}

/** Calls `each` with every event of a stream. */
export async function follow<E>(events: ReadableStream<E>, each: (event: E) => void): Promise<void> {
  for await (const event of events) each(event);
}
