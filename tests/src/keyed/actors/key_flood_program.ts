// Starts keys of 8 KB beside garbage, then until 1,000 are refused, and then after all have ended.

import { ActorSystem, ask, MailboxFullError, MethodActor, setLogger } from "@cinema/cinema";
import { Entities, entity } from "@cinema/cinema/keyed";
import { ManualClock } from "@cinema/cinema/testing";

const newPage = () => new Array<number>(1_000).fill(0.5);

class Page extends MethodActor {
  readonly #cells = newPage();
  size(): number {
    return this.#cells.length;
  }
}
const Pages = entity<Page>("page");

setLogger(() => {});
const clock = new ManualClock();
const entities = await Entities.open(new ActorSystem({ clock }));
entities.hostInMemory(Pages, () => new Page());
let lastKey = 0;

/** Asks `count` new keys, or fewer if 1,000 are refused, and returns how many were. */
async function refusalsOf(count: number, before?: (n: number) => void): Promise<number> {
  let refused = 0;
  for (let n = 0; n < count && refused < 1_000; n++) {
    before?.(n);
    await ask(entities.at(Pages, `${++lastKey}`)).size().catch((error) => {
      if (!(error instanceof MailboxFullError)) throw error;
      refused++;
    });
  }
  return refused;
}

const cache: number[][][] = [];
const refusedInGarbage = await refusalsOf(1_000, (n) => cache[n % 100] = Array.from({ length: 25 }, newPage));
cache.length = 0;
const refusedInFlood = await refusalsOf(Infinity);
await clock.advance(130_000);
const refusedAfterwards = await refusalsOf(3_000);
console.log(JSON.stringify({ refusedInGarbage, refusedInFlood, refusedAfterwards }));
