// Two actors tell each other in turns.

import { Actor, type ActorRef, ActorSystem, type Context, LateReply, type Message } from "../../../mod.ts";
import type { Sizes } from "../suite.ts";

interface Ping extends Message {
  type: "ping";
  from: ActorRef<Pong>;
}
interface Pong extends Message {
  type: "pong";
}
interface Play extends Message<number> {
  type: "play";
}

class Ponger extends Actor<Ping> {
  async ping({ from }: Ping): Promise<void> {
    await from.doSend({ type: "pong" });
  }
}

class Pinger extends Actor<Play | Pong> {
  #pongs = 0;
  readonly #result = new LateReply<number>();
  readonly #other: ActorRef<Ping>;
  readonly #pings: number;
  constructor(other: ActorRef<Ping>, pings: number) {
    super();
    this.#other = other;
    this.#pings = pings;
  }
  async play(_: Play, ctx: Context<Pong>): Promise<LateReply<number>> {
    await this.#other.doSend({ type: "ping", from: ctx.address });
    return this.#result;
  }
  async pong(_: Pong, ctx: Context<Pong>): Promise<void> {
    if (++this.#pongs < this.#pings) await this.#other.doSend({ type: "ping", from: ctx.address });
    else this.#result.resolve(this.#pongs);
  }
}

export async function run({ pings }: Sizes<"ping_pong">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const ponger = system.spawn(() => new Ponger());
  return await system.spawn(() => new Pinger(ponger, pings)).send({ type: "play" });
}
