// @ts-check
/**
 * The time axis of a workflow's history, and the bars that are drawn against it.
 * @module
 */

import { svg } from "./dom.js";
import { count } from "./format.js";

/** The labels of more intervals would overlap on a narrow screen. */
const INTERVALS_MAX = 4;
/** The width of the shortest bar, in percent. */
const BAR_MIN = 0.8;

/** Each unit with its length in ms, and the multiples of it that can lie between two ticks. */
const AXIS_UNITS = /** @type {const} */ ([
  ["ms", 1, [1, 2, 5, 10, 20, 50, 100, 200, 500]],
  ["s", 1_000, [1, 2, 5, 10, 15, 30]],
  ["min", 60_000, [1, 2, 5, 10, 15, 30]],
  ["h", 3_600_000, [1, 2, 3, 6, 12]],
  ["d", 86_400_000, [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 10_000]],
]);
const TICK_STEPS = AXIS_UNITS.flatMap(([unit, unitMs, multiples]) => {
  return multiples.map((multiple) => ({ unit, unitMs, ms: multiple * unitMs }));
});

/** Maps times to positions. It ends at a tick, so it stays the same for a while as a workflow runs. */
export class TimeAxis {
  #start;
  #lengthMs;
  /** @type {{ x: string, label: string }[]} */
  #ticks;

  /**
   * @param {number} start Unix ms
   * @param {number} end Unix ms
   */
  constructor(start, end) {
    const spanMs = Math.max(1, end - start);
    const step = TICK_STEPS.find(({ ms }) => spanMs <= ms * INTERVALS_MAX) ?? { unit: "ms", unitMs: 1, ms: spanMs };
    const intervals = Math.ceil(spanMs / step.ms);
    this.#start = start;
    this.#lengthMs = intervals * step.ms;
    this.#ticks = Array.from({ length: intervals + 1 }, (_, i) => ({
      x: `${i / intervals * 100}%`,
      label: i === 0 ? "0" : `${count(i * step.ms / step.unitMs)} ${step.unit}`,
    }));
  }

  /** The labels, as times since the start. */
  drawLabels() {
    const node = svg("svg", { class: "axis-labels" });
    for (const [i, { x, label }] of this.#ticks.entries()) {
      const anchor = i === 0 ? "start" : i === this.#ticks.length - 1 ? "end" : "middle";
      node.appendChild(svg("text", { x, y: "70%", "text-anchor": anchor })).append(label);
    }
    return node;
  }

  /**
   * The grid lines of one row, and its bar if it has a duration.
   * @param {string} tone
   * @param {number | undefined} from Unix ms
   * @param {number | undefined} ms
   */
  drawBar(tone, from, ms) {
    const node = svg("svg", { class: `bar ${tone}`, "aria-hidden": "true" });
    node.append(...this.#ticks.map(({ x }) => svg("line", { x1: x, x2: x, y2: "100%" })));
    if (from === undefined || ms === undefined) return node;
    const left = Math.min(100 - BAR_MIN, (from - this.#start) / this.#lengthMs * 100);
    const width = Math.max(BAR_MIN, ms / this.#lengthMs * 100);
    node.append(svg("rect", { x: `${left}%`, width: `${width}%`, y: "50%", height: "8", rx: "2" }));
    return node;
  }
}
