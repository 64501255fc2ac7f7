/**
 * A member that hosts slow meters. For the input `FIRST COUNT`, it tells each key those numbers, and then prints how
 * many tells were accepted. A meter prints each number that it has handled, with how many it has handled so far.
 * @module
 */

import { type ContextOf, MethodActor, tell } from "@cinema/cinema";
import { entity } from "@cinema/cinema/keyed";
import { serve } from "./member.ts";

const KEYS = [..."abcdefghijkl"];
const HANDLER_MS = 50;

class Meter extends MethodActor {
  count: number;
  readonly #key: string;

  constructor(key: string, count = 0) {
    super();
    this.#key = key;
    this.count = count;
  }

  async add({ n }: { n: number }, ctx: ContextOf<Meter>): Promise<void> {
    await ctx.sleep(HANDLER_MS);
    console.log(`handled ${this.#key} ${n} ${++this.count} ${Date.now()}`);
  }
}
const Meters = entity<Meter>("meter");

await serve((entities) => {
  entities.hostInMemory(Meters, (key, count?: number) => new Meter(key, count), { handover: ({ count }) => count });
  return async (line) => {
    const [first, count] = line.split(" ").map(Number) as [number, number];
    const results = await Promise.all(
      KEYS.flatMap((key) =>
        Array.from({ length: count }, (_, at) => tell(entities.at(Meters, key)).add({ n: first + at }))
      ),
    );
    console.log(`accepted ${results.filter((result) => result === "sent").length}`);
  };
});
