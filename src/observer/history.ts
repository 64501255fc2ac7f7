/**
 * The key metrics of the last two minutes. They are recorded even without viewers, so that a newly opened page has
 * them.
 * @module
 */

import { type Clock, type ClockTimer, type Inspection, LagMeter, unixMs } from "../actor/spi.ts";
import type { ClusterView } from "./cluster_view.ts";
import { perSecond, tenths } from "./figures.ts";
import { HISTORY_SAMPLES_MAX, INTERVAL_MS } from "./limits.ts";
import { Recent } from "./recent.ts";
import type { HistorySample } from "./state.ts";
import { treeOf } from "./tree.ts";
import type { Troubles } from "./troubles.ts";

/** The data sources of a {@linkcode History}. */
export interface HistorySources {
  readonly inspection: Inspection;
  readonly troubles: Troubles;
  readonly cluster: ClusterView | undefined;
  readonly clock: Clock;
  /** The number of open sockets, if there is a gateway. */
  readonly sockets?: () => number | undefined;
  /** Is called after each sample. */
  readonly sampled: () => void;
}

/** Samples the key metrics once a second. */
export class History {
  readonly #options: HistorySources;
  readonly #samples: Recent<HistorySample> = new Recent(HISTORY_SAMPLES_MAX);
  readonly #lag: LagMeter;
  #timer: ClockTimer | undefined;

  constructor(options: HistorySources) {
    this.#options = options;
    this.#lag = new LagMeter(options.clock);
  }

  /** The oldest first. */
  get samples(): readonly HistorySample[] {
    return this.#samples.list().reverse();
  }

  /** Takes a sample each second from now on. */
  start(): void {
    this.#lag.start();
    this.#schedule();
  }

  /** Stops sampling, and keeps the existing samples. */
  stop(): void {
    this.#timer?.cancel();
    this.#lag.stop();
  }

  #schedule(): void {
    const { clock, inspection, troubles, cluster, sockets, sampled } = this.#options;
    const since = clock.now();
    const turnsBefore = inspection.turns;
    this.#timer = clock.schedule(INTERVAL_MS, () => {
      this.#schedule();
      this.#samples.add({
        at: unixMs(),
        nodesUp: cluster?.upCount ?? null,
        sockets: sockets?.(),
        actors: inspection.living,
        queued: treeOf(inspection, { rateOf: () => 0, lastFailureOf: () => undefined }).queued,
        handledPerSecond: perSecond(inspection.turns - turnsBefore, clock.now() - since),
        failures: troubles.failures.total,
        deadLetters: troubles.deadLetters.total,
        lagMs: tenths(this.#lag.take()),
      });
      sampled();
    });
  }
}
