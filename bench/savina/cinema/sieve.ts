// A pipeline with backpressure that grows: each stage has some primes, and passes on what none of them divides.

import { Actor, type ActorRef, ActorSystem, type Context, type Message } from "../../../mod.ts";
import { isLocallyPrime } from "../kernels.ts";
import type { Sizes } from "../suite.ts";

interface Candidate extends Message {
  type: "candidate";
  value: number;
}
interface Count extends Message<number> {
  type: "count";
}

class Filter extends Actor<Candidate | Count> {
  #next: ActorRef<Candidate | Count> | undefined;
  readonly #primes: number[];
  readonly #primesMax: number;
  constructor(primes: number[], primesMax: number) {
    super();
    this.#primes = primes;
    this.#primesMax = primesMax;
  }
  async candidate(msg: Candidate, ctx: Context<Candidate>): Promise<void> {
    if (!isLocallyPrime(msg.value, this.#primes)) return;
    if (this.#next !== undefined) await this.#next.doSend(msg);
    else if (this.#primes.length < this.#primesMax) this.#primes.push(msg.value);
    else this.#next = ctx.spawnChild(() => new Filter([msg.value], this.#primesMax));
  }
  async count(msg: Count): Promise<number> {
    return this.#primes.length + (await this.#next?.send(msg) ?? 0);
  }
}

export async function run({ limit, primes }: Sizes<"sieve">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const first = system.spawn(() => new Filter([2], primes));
  for (let value = 3; value < limit; value += 2) await first.doSend({ type: "candidate", value });
  return await first.send({ type: "count" });
}
