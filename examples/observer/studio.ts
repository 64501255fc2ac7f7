/**
 * Many small jobs: an artist hands pictures to a few fast workers.
 * @module
 */

import { type ActorSystem, type AddrOf, type ContextOf, MethodActor, SupervisorStrategy } from "@cinema/cinema";

class Resizer extends MethodActor {
  resize({ width }: { width: number }): void {
    if (width === 0) throw new TypeError("Cannot resize a picture without a width");
  }
}

/** The interval between pictures, in ms. */
const PAINT_MS = 50;
/** One in this many pictures has no width. */
const BROKEN_EVERY = 20_000;

class Studio extends MethodActor {
  #workers: readonly AddrOf<Resizer>[] = [];
  #pictures = 0;

  override started(ctx: ContextOf<Studio>): void {
    const strategy = SupervisorStrategy.restart(100, 60_000);
    this.#workers = [1, 2, 3, 4].map((n) => ctx.spawnChild(() => new Resizer(), { name: `resizer-${n}`, strategy }));
    ctx.runInterval(PAINT_MS, { type: "paint" });
  }

  paint(): void {
    for (const [index, worker] of this.#workers.entries()) {
      const pictures = 4 * (index + 1) + Math.floor(Math.random() * 8);
      for (let i = 0; i < pictures; i++) {
        worker.trySend({ type: "resize", width: ++this.#pictures % BROKEN_EVERY === 0 ? 0 : 640 });
      }
    }
  }
}

/** Starts the studio. */
export function startStudio(system: ActorSystem): void {
  system.spawn(() => new Studio(), { name: "studio" });
}
