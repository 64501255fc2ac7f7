// Many actors meet in pairs at one mall, and take a new colour from each other.

import { Actor, type ActorRef, ActorSystem, type Context, type Message, type SendResult } from "../../../mod.ts";
import { complement, sum } from "../kernels.ts";
import type { Sizes } from "../suite.ts";

interface Meet extends Message {
  type: "meet";
  color: number;
  from: ActorRef<ToChameneo>;
}
interface Change extends Message {
  type: "change";
  color: number;
}
interface Fade extends Message {
  type: "fade";
}
type ToChameneo = Meet | Change | Fade;

class Mall extends Actor<Meet> {
  #met = 0;
  #waiting: ActorRef<Meet> | undefined;
  readonly #meetings: number;
  constructor(meetings: number) {
    super();
    this.#meetings = meetings;
  }
  meet(msg: Meet): void | Promise<SendResult> {
    if (this.#met === this.#meetings) return msg.from.doSend({ type: "fade" });
    const partner = this.#waiting;
    this.#waiting = partner === undefined ? msg.from : undefined;
    if (partner !== undefined) this.#met++;
    return partner?.doSend(msg);
  }
}

class Chameneo extends Actor<ToChameneo> {
  #color: number;
  #met = 0;
  readonly #mall: ActorRef<Meet>;
  readonly #done: (met: number) => void;
  constructor(mall: ActorRef<Meet>, color: number, done: (met: number) => void) {
    super();
    this.#mall = mall;
    this.#color = color;
    this.#done = done;
  }
  override started(ctx: Context<ToChameneo>): Promise<SendResult> {
    return this.#mall.doSend({ type: "meet", color: this.#color, from: ctx.address });
  }
  meet({ color, from }: Meet, ctx: Context<ToChameneo>): Promise<SendResult> {
    const change: Change = { type: "change", color: complement(this.#color, color) };
    from.doSend(change);
    return this.change(change, ctx);
  }
  change({ color }: Change, ctx: Context<ToChameneo>): Promise<SendResult> {
    this.#color = color;
    this.#met++;
    return this.#mall.doSend({ type: "meet", color, from: ctx.address });
  }
  fade(): void {
    this.#done(this.#met);
  }
}

export async function run({ chameneos, meetings }: Sizes<"chameneos">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const mall = system.spawn(() => new Mall(meetings));
  const live = (color: number) => new Promise<number>((done) => system.spawn(() => new Chameneo(mall, color, done)));
  return sum(await Promise.all(Array.from({ length: chameneos }, (_, n) => live(n % 3))));
}
