/**
 * Cinema as a contender.
 *
 * @module
 */

import { ActorSystem, ask, MethodActor, SupervisorStrategy, tell } from "../../mod.ts";
import type { Gauge } from "./gauge.ts";
import { type Cast, type Peer, type Stage, sum } from "./peer.ts";

/** As it is without options: a mailbox of 256 messages, deadlines, fairness. */
export const peer: Peer = {
  name: "Cinema",
  use: "ask() and tell(), each awaited",
  open: () => Promise.resolve(new CinemaStage()),
};

class Counter extends MethodActor {
  #handled = 0;

  tick(_: { n: number }): void {
    this.#handled++;
  }

  count(): number {
    return ++this.#handled;
  }
}

/** Fails when it is told to. */
class Fragile extends MethodActor {
  #handled = 0;

  crash(): void {
    throw new Error("crash");
  }

  count(): number {
    return ++this.#handled;
  }
}

/** Does not finish before the gauge lets it. */
class Holder extends MethodActor {
  readonly #gauge: Gauge;

  constructor(gauge: Gauge) {
    super();
    this.#gauge = gauge;
  }

  hold(): Promise<void> {
    return this.#gauge.handle();
  }
}

class CinemaStage implements Stage {
  // The other libraries log no failures either.
  readonly #system = new ActorSystem({ onUnobservedFailure: () => {} });
  readonly #addr = this.#system.spawn(() => new Counter());

  async tell(count: number): Promise<number> {
    const last = count - 1;
    for (let n = 0; n < last; n++) await tell(this.#addr).tick({ n });
    return await ask(this.#addr).count();
  }

  async askInTurn(count: number): Promise<number> {
    let handled = 0;
    for (let n = 0; n < count; n++) handled = await ask(this.#addr).count();
    return handled;
  }

  async askAtOnce(count: number, atATime: number): Promise<number> {
    let handled = 0;
    for (let n = 0; n < count; n += atATime) {
      const answers = Array.from({ length: atATime }, () => ask(this.#addr).count());
      handled = (await Promise.all(answers)).at(-1)!;
    }
    return handled;
  }

  spawn(count: number): Promise<Cast> {
    const addrs = Array.from({ length: count }, () => this.#system.spawn(() => new Counter()));
    return Promise.resolve({
      askEach: async () => sum(await Promise.all(addrs.map((addr) => ask(addr).count()))),
      stop: async () => {
        await Promise.all(addrs.map((addr) => this.#system.stop(addr)));
      },
    });
  }

  async restart(count: number, lap: () => void): Promise<number> {
    const strategy = SupervisorStrategy.restart(Infinity, 1_000);
    const addr = this.#system.spawn(() => new Fragile(), { strategy });
    let answers = 0;
    for (let n = 0; n < count; n++) {
      await tell(addr).crash();
      answers += await ask(addr).count();
      lap();
    }
    await this.#system.stop(addr);
    return answers;
  }

  flood(count: number, gauge: Gauge): void {
    const addr = this.#system.spawn(() => new Holder(gauge));
    const sent = Array.from({ length: count }, () => tell(addr).hold().then(gauge.accept));
    Promise.all(sent).catch((error) => console.error("The flood has failed", error));
  }

  close(): Promise<void> {
    return this.#system.shutdown();
  }
}
