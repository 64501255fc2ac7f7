// Many actors meet in pairs at one mall, and take a new colour from each other.

import { Actor, type ActorRef, ActorSystem, type Context, type Message } from "../../../mod.ts";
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
  async meet(msg: Meet): Promise<void> {
    if (this.#met === this.#meetings) {
      await msg.from.doSend({ type: "fade" });
      return;
    }
    const partner = this.#waiting;
    this.#waiting = partner === undefined ? msg.from : undefined;
    if (partner === undefined) return;
    this.#met++;
    await partner.doSend(msg);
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
  override async started(ctx: Context<ToChameneo>): Promise<void> {
    await this.#mall.doSend({ type: "meet", color: this.#color, from: ctx.address });
  }
  async meet({ color, from }: Meet, ctx: Context<ToChameneo>): Promise<void> {
    const change: Change = { type: "change", color: complement(this.#color, color) };
    await from.doSend(change);
    await this.change(change, ctx);
  }
  async change({ color }: Change, ctx: Context<ToChameneo>): Promise<void> {
    this.#color = color;
    this.#met++;
    await this.#mall.doSend({ type: "meet", color, from: ctx.address });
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
