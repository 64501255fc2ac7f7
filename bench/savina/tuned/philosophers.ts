// Philosophers ask a waiter for their two forks until they get them.

import { Actor, type ActorRef, ActorSystem, type Message } from "../../../mod.ts";
import { sum } from "../kernels.ts";
import type { Sizes } from "../suite.ts";

interface Hungry extends Message<boolean> {
  type: "hungry";
  seat: number;
}
interface Full extends Message {
  type: "full";
  seat: number;
}
interface Dine extends Message<number> {
  type: "dine";
  waiter: ActorRef<Hungry | Full>;
  seat: number;
  rounds: number;
}

class Waiter extends Actor<Hungry | Full> {
  readonly #isFree: boolean[];
  constructor(isFree: boolean[]) {
    super();
    this.#isFree = isFree;
  }
  hungry({ seat }: Hungry): boolean {
    const right = (seat + 1) % this.#isFree.length;
    if (!this.#isFree[seat] || !this.#isFree[right]) return false;
    this.#isFree[seat] = this.#isFree[right] = false;
    return true;
  }
  full({ seat }: Full): void {
    this.#isFree[seat] = this.#isFree[(seat + 1) % this.#isFree.length] = true;
  }
}

class Philosopher extends Actor<Dine> {
  async dine({ waiter, seat, rounds }: Dine): Promise<number> {
    let meals = 0;
    while (meals < rounds) {
      if (!await waiter.send({ type: "hungry", seat })) continue;
      meals++;
      waiter.doSend({ type: "full", seat }); // the next ask waits behind it
    }
    return meals;
  }
}

export async function run({ philosophers, rounds }: Sizes<"philosophers">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const waiter = system.spawn(() => new Waiter(new Array<boolean>(philosophers).fill(true)));
  const all = Array.from({ length: philosophers }, () => system.spawn(() => new Philosopher()));
  return sum(await Promise.all(all.map((each, seat) => each.send({ type: "dine", waiter, seat, rounds }))));
}
