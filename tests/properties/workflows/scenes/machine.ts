/**
 * A machine in virtual time that starts a new process whenever one is killed.
 * @module
 */

import { ActorSystem } from "../../../../mod.ts";
import { Entities, type Store } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { KillableProcess } from "../../../../src/testing/killable_process.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { START } from "../program.ts";
import type { Scene } from "./scene.ts";
import type { Service } from "./service.ts";

/** Runs a service on a store, with the kills of a scene. */
export class Machine {
  readonly clock: ManualClock = new ManualClock(START);
  /** How many processes have been started. */
  processes = 0;
  readonly #service: Service;
  readonly #store: Store;
  readonly #kills: readonly number[];
  /** The calls that wait for a slow store, oldest first. */
  readonly #waiting: (() => Promise<void>)[] = [];
  #process: KillableProcess | undefined;
  #entities!: Entities;
  #points = 0;

  constructor(service: Service, store: Store, { kills, isStoreSlow }: Scene) {
    const slowly = <T>(call: () => Promise<T>) =>
      new Promise<T>((resolve, reject) => this.#waiting.push(() => Promise.try(call).then(resolve, reject)));
    this.#service = service;
    this.#store = isStoreSlow ? interceptedStore(store, { commit: slowly, call: slowly }) : store;
    this.#kills = kills;
  }

  /** When the next timer is due; `Infinity` if there is none. */
  get nextTimerAt(): number {
    return this.#process!.nextTimerAt;
  }

  kill(): void {
    this.#process?.kill();
  }

  /** Lets everything happen that is due now. */
  async settle(): Promise<void> {
    await this.ask(() => Promise.resolve());
  }

  /**
   * Makes a call, repeats it after each kill, and lets everything happen that is due now.
   *
   * @throws If the call fails, or has no answer by then.
   */
  async ask<T>(call: (entities: Entities) => Promise<T>): Promise<T> {
    let answer: PromiseSettledResult<T> | undefined;
    do {
      if (this.#process?.isDead ?? true) await this.#boot();
      if (answer === undefined) {
        const process = this.#process!;
        Promise.allSettled([call(this.#entities)]).then(([settled]) => process.isDead || (answer = settled));
      }
      await this.#drain();
    } while (this.#process!.isDead);
    if (answer === undefined) throw new Error(`The call has no answer: ${call}`);
    if (answer.status === "rejected") throw answer.reason;
    return answer.value;
  }

  async #drain(): Promise<void> {
    do {
      await this.#waiting.shift()?.();
      await this.clock.advance(0);
    } while (this.#waiting.length > 0);
  }

  async #boot(): Promise<void> {
    const process = new KillableProcess(this.clock, this.#store, () => this.#kills.includes(++this.#points));
    const system = new ActorSystem({ clock: process, onUnobservedFailure: () => {} });
    this.#process = process;
    this.processes++;
    [this.#entities] = await Promise.all([Entities.open(system, { store: process.store }), this.#drain()]);
    this.#service.host(this.#entities, process);
  }
}
