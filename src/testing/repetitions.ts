/**
 * Finds what keeps a scenario from ending: a timer that sets itself again, or a workflow that keeps calling `again`.
 * @module
 */

import type { ActorWrites, Batch } from "../store/batch.ts";
import { AT_START } from "../store/turn.ts";

/** A kill at each point of this many rounds would take eight million commits. A daily timer stays well below it. */
const ROUNDS_MAX = 2_000;

/** Counts the commits in which each actor sets a timer or begins again. */
export class Repetitions {
  /** Describes the first actor that has reached the limit. */
  endless: string | undefined;
  readonly #rounds: Map<string, number> = new Map();

  /** Counts a commit. */
  add({ actors }: Batch): void {
    for (const [entityId, writes] of actors) {
      const what = repetitionIn(writes);
      if (what === undefined) continue;
      const rounds = (this.#rounds.get(entityId) ?? 0) + 1;
      this.#rounds.set(entityId, rounds);
      if (rounds >= ROUNDS_MAX) this.endless ??= `/${entityId} keeps ${what}`;
    }
  }
}

function repetitionIn({ events, timers, run }: ActorWrites): string | undefined {
  if (events.some(({ name }) => name === "repeated")) return "calling again()";
  const timer = timers.values().find((timer) => timer !== undefined && timer.dueAt !== AT_START);
  if (timer === undefined) return undefined;
  return run === undefined ? `setting its timer "${timer.name}"` : "waiting again";
}
