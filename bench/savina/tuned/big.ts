// Each actor pings others at random, one after the other, and answers their pings meanwhile.

import { Actor, type ActorRef, ActorSystem, LateReply, type Message, type SendResult } from "../../../mod.ts";
import { PseudoRandom, sum } from "../kernels.ts";
import type { Sizes } from "../suite.ts";

interface Play extends Message<number> {
  type: "play";
  pings: number;
}
interface Ping extends Message {
  type: "ping";
  from: number;
}
interface Pong extends Message {
  type: "pong";
  from: number;
}

class Neighbor extends Actor<Play | Ping | Pong> {
  #pinged = 0;
  #pings = 0;
  #pongs = 0;
  readonly #result = new LateReply<number>();
  readonly #all: readonly ActorRef<Ping | Pong>[];
  readonly #id: number;
  readonly #random: PseudoRandom;
  constructor(all: readonly ActorRef<Ping | Pong>[], id: number, random: PseudoRandom) {
    super();
    this.#all = all;
    this.#id = id;
    this.#random = random;
  }
  play({ pings }: Play): LateReply<number> {
    this.#pings = pings;
    this.#pingNext();
    return this.#result;
  }
  ping({ from }: Ping): Promise<SendResult> {
    return this.#all[from]!.doSend({ type: "pong", from: this.#id });
  }
  pong({ from }: Pong): void | Promise<SendResult> {
    if (from !== this.#pinged) throw new Error(`${from} has answered for ${this.#pinged}`);
    return ++this.#pongs < this.#pings ? this.#pingNext() : this.#result.resolve(this.#pongs);
  }
  #pingNext(): Promise<SendResult> {
    this.#pinged = this.#random.below(this.#all.length);
    return this.#all[this.#pinged]!.doSend({ type: "ping", from: this.#id });
  }
}

export async function run({ actors, pings }: Sizes<"big">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const all: ActorRef<Play | Ping | Pong>[] = [];
  for (let id = 0; id < actors; id++) all.push(system.spawn(() => new Neighbor(all, id, new PseudoRandom(id))));
  return sum(await Promise.all(all.map((actor) => actor.send({ type: "play", pings }))));
}
