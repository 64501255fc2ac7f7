/**
 * A register that keeps its value and log in collections, and reads them both synchronously and asynchronously. Nodes
 * of format 1 cannot import this module.
 *
 * @module
 */

import { Collection, DurableActor, type Entities } from "../../../src/durable/mod.ts";
import { type Contents, type Dump, INITIAL, type Read, Registers, type Reply, type Write } from "./workload.ts";

class RowRegister extends DurableActor<Read | Dump | Write, { last: number }> {
  readonly #cells = new Collection<string, number>(this, "cells");
  readonly #log = new Collection<number, number>(this, "log");

  read(): Reply {
    return { value: this.#cells.get("value") ?? INITIAL, version: this.#log.size, hasChanged: false };
  }
  async dump(): Promise<Contents> {
    const log: number[] = [];
    for (let page; (page = await this.#log.read({ after: log.length, limit: 10_000 })).length > 0;) {
      for (const [, id] of page) log.push(id);
    }
    return { value: (await this.#reply(false)).value, log };
  }
  async write({ id, value, expected }: Write): Promise<Reply> {
    const before = expected === undefined ? undefined : await this.#reply(false);
    if (before !== undefined && before.value !== expected) return before;
    this.#cells.clear();
    this.#cells.set("value", value);
    this.#log.set(++this.state.last, id);
    return await this.#reply(true);
  }
  async #reply(hasChanged: boolean): Promise<Reply> {
    const [value = INITIAL, version] = await Promise.all([this.#cells.read("value"), this.#log.count()]);
    return { value, version, hasChanged };
  }
}

/** Hosts the registers with a short idle timeout, so that they often reload their rows. */
export function hostRowRegisters(entities: Entities): void {
  entities.host(Registers, () => new RowRegister({ last: 0 }), { idleTimeout: 500 });
}
