// A pipeline with backpressure: each stage passes on the values without its bit at once, and the others at the end.

import { Actor, type ActorRef, ActorSystem, type Message } from "../../../mod.ts";
import { randomData, sumOfSorted } from "../kernels.ts";
import type { Sizes } from "../suite.ts";

interface Value extends Message {
  type: "value";
  value: number;
}
interface End extends Message<number> {
  type: "end";
}

class Stage extends Actor<Value | End> {
  readonly #held: Value[] = [];
  readonly #next: ActorRef<Value | End>;
  readonly #mask: number;
  constructor(next: ActorRef<Value | End>, mask: number) {
    super();
    this.#next = next;
    this.#mask = mask;
  }
  async value(msg: Value): Promise<void> {
    if ((msg.value & this.#mask) === 0) await this.#next.doSend(msg);
    else this.#held.push(msg);
  }
  async end(msg: End): Promise<number> {
    for (const held of this.#held) await this.#next.doSend(held);
    return await this.#next.send(msg);
  }
}

class Sink extends Actor<Value | End> {
  readonly #values: number[] = [];
  value({ value }: Value): void {
    this.#values.push(value);
  }
  end(): number {
    return sumOfSorted(this.#values);
  }
}

export async function run({ values, bits }: Sizes<"radix_sort">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const stageOf = (bit: number): ActorRef<Value | End> => {
    if (bit === bits) return system.spawn(() => new Sink());
    const next = stageOf(bit + 1);
    return system.spawn(() => new Stage(next, 1 << bit));
  };
  const first = stageOf(0);
  for (const value of randomData(values, 2_048)) await first.doSend({ type: "value", value });
  return await first.send({ type: "end" });
}
