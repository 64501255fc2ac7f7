// A durable actor for the tests of `ctx.publish`.

import { ask, type MessagesOf, Rejection } from "../../../../mod.ts";
import {
  Collection,
  type DurableContextOf,
  DurableMethodActor,
  type Entities,
  type Entity,
  entity,
  type Published,
} from "../../../../src/durable/mod.ts";

class Board extends DurableMethodActor<{ count: number }> {
  readonly #rows = new Collection<number, string>(this, "rows");

  show({ values }: { values: unknown[] }, ctx: DurableContextOf<Board>): void {
    for (const value of values) ctx.publish(value === "function" ? () => {} : value);
    if (values.includes("reject")) throw new Rejection("No");
    if (values.includes("fail")) throw new Error("A bug");
  }
  /** Publishes before it reads a row, so that a cache miss reruns a handler that has already published. */
  count(_: object, ctx: DurableContextOf<Board>): void {
    ctx.publish(++this.state.count);
    this.#rows.set(this.state.count, this.#rows.get(this.state.count - 1) ?? "");
  }
  async later(_: object, ctx: DurableContextOf<Board>): Promise<void> {
    ctx.publish(await Promise.resolve("async"));
    ctx.runLater(10, { type: "show", values: ["timer"] });
  }
}

export const Boards: Entity<MessagesOf<Board>> = entity<Board>("board");

export function hostBoards(entities: Entities): void {
  entities.host(Boards, () => new Board({ count: 0 }));
}

/** Makes the board `a` publish these values in one turn. */
export function show(entities: Entities, ...values: unknown[]): Promise<void> {
  return ask(entities.at(Boards, "a")).show({ values });
}

/** Reads a stream into the array that it returns: its values and resets, and then `"end"` or its error. */
export function read(stream: ReadableStream<Published<unknown>>): unknown[] {
  const seen: unknown[] = [];
  stream.pipeTo(new WritableStream({ write: (item) => void seen.push(item.kind === "value" ? item.value : "reset") }))
    .then(() => seen.push("end"), (error) => seen.push(error));
  return seen;
}
