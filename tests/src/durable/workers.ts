// An actor whose work takes virtual time, for the tests of slow actors and overload.

import type { Clock, MessagesOf } from "../../../mod.ts";
import { type DurableContextOf, DurableMethodActor, type Entity, entity } from "../../../src/durable/mod.ts";

export class Worker extends DurableMethodActor<{ done: number }> {
  readonly #clock: Clock;
  readonly #begun: number[];

  /** `begun` gets the id of each message whose handler is called. */
  constructor(clock: Clock, begun: number[]) {
    super({ done: 0 });
    this.#clock = clock;
    this.#begun = begun;
  }
  count({ id }: { id: number }): void {
    this.#begun.push(id);
    this.state.done++;
  }
  async work({ id, ms }: { id: number; ms: number }): Promise<number> {
    this.#begun.push(id);
    await new Promise<void>((resolve) => this.#clock.schedule(ms, resolve));
    return this.state.done;
  }
  async batch(_: object, ctx: DurableContextOf<Worker>): Promise<void> {
    await new Promise<void>((resolve) => this.#clock.schedule(400, resolve));
    if (++this.state.done < 20) ctx.runLater(0, { type: "batch" });
  }
  /** Sets timers that are due together. The first takes `ms`. */
  plan({ count, ms }: { count: number; ms: number }, ctx: DurableContextOf<Worker>): void {
    ctx.runLater(10, { type: "work", id: 0, ms });
    for (let id = 1; id < count; id++) ctx.runLater(11, { type: "count", id }, { name: `${id}` });
  }
}

export const Workers: Entity<MessagesOf<Worker>> = entity<Worker>("worker");

export const upTo = (length: number): number[] => Array.from({ length }, (_, n) => n);
