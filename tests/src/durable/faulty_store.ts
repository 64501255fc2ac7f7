// A store whose commits are refused, whose answers are lost before or after the deed, or whose deeds come late.

import type { Random } from "../../../mod.ts";
import type { Store } from "../../../src/durable/mod.ts";
import { type Claim, type Commit, engineOf, type EngineStore } from "../../../src/durable/store/store.ts";
import type { Batch } from "../../../src/durable/store/batch.ts";
import type { ManualClock } from "../../../src/testing/mod.ts";

/** What goes wrong with a commit. */
export type Fault = "full" | "refused" | "lost before" | "lost after" | "late";

const LOST = new Error("The answer was lost");

/** Puts faults between an engine and its store. */
export class FaultyStore implements Store {
  /** Asked before each commit. */
  fault: (batch: Batch) => Fault | undefined = () => undefined;
  /** How long each answer takes, besides a few ms. */
  pauseMs = 0;
  readonly #engine: EngineStore;

  constructor(store: Store, clock?: ManualClock, random?: Random) {
    const engine = engineOf(store);
    const pause = async (): Promise<void> => {
      if (clock !== undefined) {
        await new Promise<void>((done) => void clock.schedule(this.pauseMs + random!.next() * 10, done));
      }
    };
    /** What was read may have changed when the answer comes. */
    const later = async <T>(reading: Promise<T>): Promise<T> => {
      const result = await reading;
      await pause();
      return result;
    };
    const commit = async (claim: Claim, batch: Batch): Promise<Commit> => {
      const fault = this.fault(batch);
      await pause();
      if (fault === "full") return { kind: "failed", error: new Error("The disk is full") };
      if (fault === "refused") return { kind: "refused", error: new Error("A row is refused") };
      if (fault === "lost before") return { kind: "unknown", error: LOST };
      if (fault === "late") {
        clock!.schedule(random!.next() * 2_000, () => void engine.commit(claim, batch));
        return { kind: "unknown", error: LOST };
      }
      const stored = await engine.commit(claim, batch);
      return fault === "lost after" ? { kind: "unknown", error: LOST } : stored;
    };
    this.#engine = {
      commit,
      forgets: engine.forgets,
      name: engine.name,
      claim: () => engine.claim(),
      onImport: (imported) => engine.onImport(imported),
      settle: (claim) => engine.settle(claim),
      load: (stream) => later(engine.load(stream)),
      eventsAfter: (stream, seq) => later(engine.eventsAfter(stream, seq)),
      answered: (stream, id) => later(engine.answered(stream, id)),
      dueTimers: (now, after) => later(engine.dueTimers(now, after)),
      nextTimerAt: (now) => engine.nextTimerAt(now),
      tells: (after) => later(engine.tells(after)),
      keys: (kind, range) => engine.keys(kind, range),
      history: (kind, afterId) => engine.history(kind, afterId),
      cursor: (projection) => engine.cursor(projection),
      moveCursor: (projection, id) => engine.moveCursor(projection, id),
      forgetCursor: (projection) => engine.forgetCursor(projection),
      tidy: (now) => engine.tidy(now),
    };
  }

  get "~engine"(): unknown {
    return this.#engine;
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}
