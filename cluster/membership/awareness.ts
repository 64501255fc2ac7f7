/**
 * A node's estimate of its own health.
 * @module
 */

/**
 * The local health score, from 0 (healthy) to a maximum. Signs that this node is slow or cut off raise the score, and
 * successful probes lower it. Probes get `score + 1` times as long (Lifeguard, section IV.A, "LHA-Probe").
 */
export class Awareness {
  readonly #max: number;
  #score = 0;

  /** Starts healthy. With a `max` of 0, the score never rises. */
  constructor(max: number) {
    this.#max = max;
  }

  /** 0 is healthy. */
  get score(): number {
    return this.#score;
  }

  /** Raises the score, or lowers it. */
  apply(delta: number): void {
    this.#score = Math.max(0, Math.min(this.#max, this.#score + delta));
  }

  /** Stretches a timeout according to the score. */
  scale(ms: number): number {
    return ms * (this.#score + 1);
  }
}
