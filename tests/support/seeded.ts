import { SeededRandom } from "../../src/testing/seeded_random.ts";
import { shortened } from "./long.ts";

/** A seeded random generator with methods to pick integers and items. */
export class Seeded extends SeededRandom {
  /** The next whole number, >= 0 and < `limit`. */
  below(limit: number): number {
    return Math.floor(this.next() * limit);
  }

  /** One of `items`. */
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }
}

/** Runs `check` once for each seed, and names the seed of the one that failed. */
export async function forSeeds(count: number, check: (random: Seeded) => void | Promise<void>): Promise<void> {
  for (let seed = 1; seed <= shortened(count); seed++) {
    try {
      await check(new Seeded(seed));
    } catch (cause) {
      throw new Error(`Failed with seed ${seed}`, { cause });
    }
  }
}
