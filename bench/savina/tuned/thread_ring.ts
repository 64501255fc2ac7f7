// One token goes round a ring, so each actor wakes for one message at a time.

import { Actor, type ActorRef, ActorSystem, type Message, type SendResult } from "../../../mod.ts";
import type { Sizes } from "../suite.ts";

interface Token extends Message {
  type: "token";
  left: number;
}

class Link extends Actor<Token> {
  readonly #ring: readonly ActorRef<Token>[];
  readonly #place: number;
  readonly #done: (place: number) => void;
  constructor(ring: readonly ActorRef<Token>[], place: number, done: (place: number) => void) {
    super();
    this.#ring = ring;
    this.#place = place;
    this.#done = done;
  }
  token({ left }: Token): void | Promise<SendResult> {
    if (left === 0) return this.#done(this.#place);
    return this.#ring[(this.#place + 1) % this.#ring.length]!.doSend({ type: "token", left: left - 1 });
  }
}

export async function run({ actors, hops }: Sizes<"thread_ring">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const last = Promise.withResolvers<number>();
  const ring: ActorRef<Token>[] = [];
  for (let place = 0; place < actors; place++) ring.push(system.spawn(() => new Link(ring, place, last.resolve)));
  await ring[0]!.doSend({ type: "token", left: hops });
  return await last.promise;
}
