// An arbiter wakes one of many actors at random, and the next one when that has begun to work.

import {
  Actor,
  type ActorRef,
  ActorSystem,
  type Context,
  LateReply,
  type Message,
  type SendResult,
} from "../../../mod.ts";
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
  light({ period, arbiter }: Light): void {
    arbiter.doSend({ type: "lit" });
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
  play(_: Play, ctx: Context<Lit>): LateReply<number> {
    this.#pick(ctx.address);
    return this.#result;
  }
  lit(_: Lit, ctx: Context<Lit>): void | Promise<SendResult> {
    return ++this.#lit < this.#rounds ? this.#pick(ctx.address) : this.#result.resolve(this.#lit);
  }
  #pick(arbiter: ActorRef<Lit>): Promise<SendResult> {
    const smoker = this.#smokers[this.#random.below(this.#smokers.length)]!;
    return smoker.doSend({ type: "light", period: this.#random.below(100) + 10, arbiter });
  }
}

export async function run({ smokers, rounds }: Sizes<"smokers">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const all = Array.from({ length: smokers }, () => system.spawn(() => new Smoker()));
  return await system.spawn(() => new Arbiter(all, rounds, new PseudoRandom(rounds * smokers))).send({ type: "play" });
}
