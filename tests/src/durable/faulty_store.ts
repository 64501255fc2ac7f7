// Fault injection for a store: commits fail, are applied late, or lose their request or their response.

import type { Random } from "../../../mod.ts";
import type { Store } from "../../../src/durable/mod.ts";
import type { Batch } from "../../../src/store/batch.ts";
import { interceptedStore } from "../../../src/testing/intercepted_store.ts";
import type { ManualClock } from "../../../src/testing/spi.ts";

/** What goes wrong with a commit. */
export type Fault = "full" | "refused" | "lost before" | "lost after" | "late";

const LOST = new Error("The answer was lost");

const SLOW_READS = [
  ...["load", "eventsAfter", "answered", "dueTimers", "tells", "collections", "rowsAt", "rowsIn"],
  ...["jobsOfGroups", "jobsInStates", "jobHeads", "sharers", "kindsWithJobs", "readyJobsAbove"],
];

/** Wraps a store, and injects faults into its commits and reads. */
export class FaultyStore implements Store {
  /** Chooses the fault for each commit, if any. */
  fault: (batch: Batch) => Fault | undefined = () => undefined;
  /** Asked before each read; `true` fails it. */
  failsRead: (method: string) => boolean = () => false;
  /** The latency of each commit and read, in addition to up to 10 ms of jitter. */
  pauseMs = 0;
  readonly "~engine": unknown;

  constructor(store: Store, clock?: ManualClock, random?: Random) {
    const pause = async (): Promise<void> => {
      if (clock !== undefined) {
        await new Promise<void>((done) => void clock.schedule(this.pauseMs + random!.next() * 10, done));
      }
    };
    this["~engine"] = interceptedStore(store, {
      commit: async (commit, batch) => {
        const fault = batch.turns === 0 ? undefined : this.fault(batch);
        await pause();
        if (fault === "full") return { kind: "failed", error: new Error("The disk is full") };
        if (fault === "refused") return { kind: "refused", error: new Error("A row is refused") };
        if (fault === "lost before") return { kind: "unknown", error: LOST };
        if (fault === "late") {
          clock!.schedule(random!.next() * 2_000, () => void commit());
          return { kind: "unknown", error: LOST };
        }
        const stored = await commit();
        return fault === "lost after" ? { kind: "unknown", error: LOST } : stored;
      },
      // Delay the response after the read, so that the data may be stale when it arrives.
      call: (call, method) => {
        if (!SLOW_READS.includes(method)) return call();
        return (this.failsRead(method) ? Promise.reject(new Error("The read has failed")) : call()).finally(pause);
      },
    })["~engine"];
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}
