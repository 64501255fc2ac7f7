// An arbiter wakes one of many actors at random, and the next one when that has begun to work.

import { Actor, type ActorRef, ActorSystem, type Context, LateReply, type Message } from "../../../mod.ts";
import { PseudoRandom, smoke } from "../kernels.ts";
import type { Sizes } from "../suite.ts";

interface Light extends Message {
  type: "light";
  period: number;
  arbiter: ActorRef<Lit>;
}
interface Lit extends Message {
  type: "lit";
}
interface Play extends Message<number> {
  type: "play";
}

class Smoker extends Actor<Light> {
  async light({ period, arbiter }: Light): Promise<void> {
    await arbiter.doSend({ type: "lit" });
    smoke(period);
  }
}

class Arbiter extends Actor<Play | Lit> {
  #lit = 0;
  readonly #result = new LateReply<number>();
  readonly #smokers: readonly ActorRef<Light>[];
  readonly #rounds: number;
  readonly #random: PseudoRandom;
  constructor(smokers: readonly ActorRef<Light>[], rounds: number, random: PseudoRandom) {
    super();
    this.#smokers = smokers;
    this.#rounds = rounds;
    this.#random = random;
  }
  async play(_: Play, ctx: Context<Lit>): Promise<LateReply<number>> {
    await this.#pick(ctx.address);
    return this.#result;
  }
  async lit(_: Lit, ctx: Context<Lit>): Promise<void> {
    if (++this.#lit < this.#rounds) await this.#pick(ctx.address);
    else this.#result.resolve(this.#lit);
  }
  async #pick(arbiter: ActorRef<Lit>): Promise<void> {
    const smoker = this.#smokers[this.#random.below(this.#smokers.length)]!;
    await smoker.doSend({ type: "light", period: this.#random.below(100) + 10, arbiter });
  }
}

export async function run({ smokers, rounds }: Sizes<"smokers">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const all = Array.from({ length: smokers }, () => system.spawn(() => new Smoker()));
  return await system.spawn(() => new Arbiter(all, rounds, new PseudoRandom(rounds * smokers))).send({ type: "play" });
}
