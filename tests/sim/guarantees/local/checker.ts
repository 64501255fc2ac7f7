import { type Checker, firstSeeds } from "../runner/checker.ts";
import { EXCUSES, LAWS } from "./laws.ts";
import { draw, type Setup, simplify, type Step } from "./plan.ts";
import { Scene } from "./scene.ts";

/** Plays random supervision trees in one process: turns, order, timeouts, hooks, watches, lookups and leftovers. */
export const local: Checker<Setup, Step> = {
  name: "local",
  laws: LAWS,
  excuses: EXCUSES,
  faults: ["throw", "hang", "stop"],
  lawsOfFaults: ["a stop ends in time"],
  seeds: { gate: [...firstSeeds(600), 690, 1431], slow: 1_000 },
  draw,
  simplify,
  play: ({ setup, steps }, history) => new Scene(setup, history).play(steps),
};
