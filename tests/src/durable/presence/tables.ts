// A durable actor that receives presence notices.

import type { MessagesOf } from "../../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  type Entities,
  type Entity,
  entity,
} from "../../../../src/durable/mod.ts";
import { internalsOf, type TabReport } from "../../../../src/entities/spi.ts";
import type { PresenceNotice } from "../../../../src/web/mod.ts";

/** Records the presence notices that `Table` actors receive, and lets the test react through `act`. */
export class Spy {
  readonly lists: string[] = [];
  calls = 0;
  act: (values: string[], ctx: DurableContextOf<Table>) => void = () => {};

  readonly host = (entities: Entities): void => entities.host(Tables, () => new Table(this));

  /** The presence lists since the last call, without the consecutive duplicates that a new shard owner may send. */
  news(): string[] {
    const news = this.lists.filter((list, at) => at >= this.#seen && list !== this.lists[at - 1]);
    this.#seen = this.lists.length;
    return news;
  }
  #seen = 0;
}

export class Table extends DurableMethodActor<{ turns: number }> {
  readonly #spy: Spy;

  constructor(spy: Spy) {
    super({ turns: 0 });
    this.#spy = spy;
  }
  present({ values, isComplete }: PresenceNotice<string>, ctx: DurableContextOf<Table>): void {
    this.#spy.lists.push(isComplete ? values.join() : `more than ${values.length}`);
    this.state.turns++;
    this.#spy.act(values, ctx);
  }
  lastList(): string | undefined {
    this.#spy.calls++;
    return this.#spy.lists.at(-1);
  }
  open(): void {
    this.state.turns++;
  }
  close(_: object, ctx: DurableContextOf<Table>): void {
    ctx.delete();
  }
}

export const Tables: Entity<MessagesOf<Table>> = entity<Table>("table");

type Source = { gateway?: string; since?: number; handler?: string; key?: string };

/** The report of a gateway at which these users have one tab each. */
export function reportOf(users: string[], { gateway = "g", since = 0, handler = "present" }: Source = {}): TabReport {
  const tabs = users.map((id) => ({ id, text: JSON.stringify(id), gateway, since }));
  return { name: "attendance.report", handler, gateway, tabs };
}

/** Sends a gateway's presence report for these users. */
export function report(
  entities: Entities,
  users: string[],
  { key = "t", handler = "present" }: Source = {},
): Promise<unknown> {
  return internalsOf(entities)!.routes.operate(`table/${key}`, reportOf(users, { handler }));
}

/** Asks whether the actor knows of the presence reports. `room` is the reply to an earlier report. */
export function check(entities: Entities, room: unknown): Promise<unknown> {
  return internalsOf(entities)!.routes.operate("table/t", { name: "attendance.check", room });
}
