/**
 * The random events of a history, by its level.
 *
 * - "planned" has joins, leaves, restarts under the same id, slow links and short pauses.
 * - "kills" adds crashes.
 * - "partitions" also adds long pauses, and cut links between nodes or to the store.
 *
 * A single seed node also closes more often than the other hosts, and always restarts, because no node can join without
 * it.
 *
 * @module
 */

import { type Fleet, SEED } from "./fleet.ts";
import { FRONT, type Scene } from "./scene.ts";
import type { Workload } from "./workload.ts";

const NODES_MAX = 7;
/** The store's name in the simulated network. */
const STORE = "store";
/** A longer outage can outlast a lease or a stop timeout. */
const SHORT_OUTAGE_MS = 3_000;
/** How often the links that are due are healed. */
const HEAL_INTERVAL_MS = 500;
/** How long a close may take. */
export const CLOSE_TIMEOUT_MS = 45_000;

type Disturbance = () => void | Promise<void>;

function inSequence(...steps: Disturbance[]): Disturbance {
  return async () => {
    for (const step of steps) await step();
  };
}

/** The source of a history's faults, which also ends them when their time is over. */
export class Disturbances {
  readonly #scene: Scene;
  readonly #fleet: Fleet;
  readonly #workload: Workload;
  readonly #outages: { readonly untilMs: number; readonly heal?: () => void }[] = [];

  constructor(fleet: Fleet, workload: Workload) {
    this.#scene = workload.scene;
    this.#fleet = fleet;
    this.#workload = workload;
  }

  /** Starts one random disturbance. */
  async next(): Promise<void> {
    await this.#scene.random.pick(this.#choices())();
  }

  /** Advances the virtual time, and meanwhile heals links and restarts a single seed node. */
  async advance(ms: number): Promise<void> {
    const { sim } = this.#scene;
    for (let leftMs = ms; leftMs > 0; leftMs -= HEAL_INTERVAL_MS) {
      await sim.advance(Math.min(HEAL_INTERVAL_MS, leftMs));
      for (const { untilMs, heal } of this.#outages) if (untilMs <= sim.now) heal?.();
      if (this.#scene.hasSingleSeed && !this.#fleet.ids.includes(SEED)) await this.#fleet.start(SEED);
    }
  }

  /** Waits until all outages are over, and makes the links fast again. */
  async end(): Promise<void> {
    const { sim } = this.#scene;
    await this.advance(Math.max(0, ...this.#outages.map(({ untilMs }) => untilMs - sim.now)) + 2_000);
    // A seed that is still closing has yet to restart.
    const isSeedClosing = () => this.#fleet.running.some(({ id, stage }) => id === SEED && stage === "closing");
    for (let waitedMs = 0; isSeedClosing() && waitedMs < CLOSE_TIMEOUT_MS; waitedMs += HEAL_INTERVAL_MS) {
      await this.advance(HEAL_INTERVAL_MS);
    }
    sim.setDelay([0.2, 1]);
  }

  /** The disturbances of the history's level. One that is listed twice is twice as likely. */
  #choices(): Disturbance[] {
    const { random, level } = this.#scene;
    const { ids } = this.#fleet;
    const join = () => this.#join();
    const leave = () => this.#leave();
    const rejoin = () => this.#rejoin();
    const kill = () => this.#kill();
    const planned = [
      ...[join, leave, leave, rejoin, rejoin],
      inSequence(join, join, join),
      inSequence(leave, leave, leave),
      inSequence(join, leave),
      () => this.#slowDown(random.pick([40, 200])),
      () => this.#pause(random.pick([100, 700])),
      ...this.#scene.hasSingleSeed ? [() => this.#leave(SEED), () => this.#leave(SEED)] : [],
    ];
    const kills = [...planned, kill, kill];
    const partitions = [
      ...kills,
      () => this.#pause(random.pick([4_000, 18_000])),
      () => this.#cut([random.pick(ids)], [random.pick([...ids, STORE])]),
      () => this.#cut([random.pick(ids)], [...ids, STORE]),
      () => this.#cut([random.pick(ids), random.pick(ids)], ids),
    ];
    return { planned, kills, partitions }[level];
  }

  async #join(id?: string): Promise<void> {
    if (this.#fleet.running.length < NODES_MAX) await this.#fleet.start(id);
  }

  async #rejoin(): Promise<void> {
    const gone = this.#fleet.all.findLast(({ id }) => !this.#fleet.ids.includes(id));
    if (gone !== undefined) await this.#join(gone.id);
  }

  /** Starts to close a host, so that the next disturbances can hit its moves. */
  #leave(id?: string): void {
    const { hosts } = this.#fleet;
    const host = hosts.find((host) => host.id === id);
    if (hosts.length > 1) this.#fleet.close(host ?? this.#scene.random.pick(hosts));
  }

  async #kill(): Promise<void> {
    const candidates = this.#fleet.running.filter(({ id, stage }) => id !== FRONT && stage !== "joining");
    const victim = this.#scene.random.pick(candidates);
    if (this.#fleet.hosts.length < 2) return;
    this.#workload.lives.recordKill();
    this.#fleet.end(victim, { isFast: this.#scene.random.chance(0.7) });
    if (this.#scene.random.chance(0.5)) await this.#fleet.start(victim.id);
  }

  #slowDown(delayMaxMs: number): void {
    const { random, sim } = this.#scene;
    const { ids } = this.#fleet;
    const from = random.pick(ids);
    const to = random.pick([ids, [random.pick(ids)]]);
    this.#scene.note(`The links from ${from} to ${to} take up to ${delayMaxMs} ms`);
    sim.setDelay([20, delayMaxMs], [from], to);
  }

  #pause(ms: number): void {
    const { random, sim } = this.#scene;
    const id = random.pick(this.#fleet.ids);
    this.#scene.note(`${id} pauses for ${ms} ms`);
    sim.pause(id, ms);
    this.#outages.push({ untilMs: sim.now + ms });
    if (ms > SHORT_OUTAGE_MS) this.#fleet.markAway(id, { isUnfenced: true });
  }

  #cut(from: string[], targets: string[]): void {
    const { random, sim, hasStore } = this.#scene;
    const to = targets.filter((id) => !from.includes(id));
    const ms = random.pick([1_500, 8_000, 20_000]);
    const isOneWay = this.#scene.random.chance(0.2);
    const untilMs = sim.now + ms;
    this.#scene.note(`${from} cannot reach ${to} for ${ms} ms${isOneWay ? ", in one direction" : ""}`);
    this.#outages.push({ untilMs, heal: sim.partition(from, to, { isOneWay }).heal });
    if (hasStore && to.includes(STORE) && ms > SHORT_OUTAGE_MS) {
      this.#scene.hasSplit = true;
      for (const id of from) this.#scene.cutFromStore.add(id);
    }
    if (to.some((id) => id !== STORE)) this.#workload.writes.recordCut([...from, ...to], untilMs + HEAL_INTERVAL_MS);
  }
}
