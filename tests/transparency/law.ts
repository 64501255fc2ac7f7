/**
 * The law of location transparency: a program observes the same wherever its actors run, except for the differences
 * that the manual lists.
 * @module
 */

import { inspect, isDeepStrictEqual } from "node:util";
import { DIFFERENCES } from "./differences.ts";
import { PROGRAMS } from "./programs.ts";
import type { Stage } from "./stage.ts";

/** Waits for one program. It must reject if the program hangs. */
type Wait = (running: Promise<unknown>) => Promise<unknown>;

/** Runs every program on each stage, and throws with all that have observed something else than they should. */
export async function assertLaw(stages: readonly Stage[], wait: Wait): Promise<void> {
  const breaches: string[] = [];
  for (const stage of stages) {
    const programs = [
      ...PROGRAMS.map((program) => ({ ...program, expected: program.local })),
      ...DIFFERENCES.map((program) => ({ ...program, expected: program[stage.link] ?? program.node })),
    ];
    for (const { name, run, expected } of programs) {
      const observed = await wait(run(stage)).catch((error) => error);
      if (isDeepStrictEqual(observed, expected)) continue;
      breaches.push(`"${name}" observed ${inspect(observed)} instead of ${inspect(expected)}`);
    }
  }
  if (breaches.length > 0) throw new Error(breaches.join("\n"));
}
