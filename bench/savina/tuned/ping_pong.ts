// Two actors tell each other in turns.

import {
  Actor,
  type ActorRef,
  ActorSystem,
  type Context,
  LateReply,
  type Message,
  type SendResult,
} from "../../../mod.ts";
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
  ping({ from }: Ping): Promise<SendResult> {
    return from.doSend({ type: "pong" });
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
  play(_: Play, ctx: Context<Pong>): LateReply<number> {
    this.#other.doSend({ type: "ping", from: ctx.address });
    return this.#result;
  }
  pong(_: Pong, ctx: Context<Pong>): void | Promise<SendResult> {
    if (++this.#pongs < this.#pings) return this.#other.doSend({ type: "ping", from: ctx.address });
    this.#result.resolve(this.#pongs);
  }
}

export async function run({ pings }: Sizes<"ping_pong">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const ponger = system.spawn(() => new Ponger());
  return await system.spawn(() => new Pinger(ponger, pings)).send({ type: "play" });
}
