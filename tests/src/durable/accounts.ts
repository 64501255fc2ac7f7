// Account actors for the tests of durable actors: one with a plain state, and one that is event-sourced.

import { ActorSystem, type Clock, type Message, Rejection } from "../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  Entities,
  type Entity,
  entity,
  type Store,
} from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";

export interface Add extends Message<number> {
  readonly type: "add";
  readonly n: number;
}
export interface List extends Message<number[]> {
  readonly type: "list";
}
export interface Pay extends Message<number> {
  readonly type: "pay";
  readonly to: string;
  readonly n: number;
}
export interface Later extends Message {
  readonly type: "later";
  readonly ms: number;
  readonly n: number;
}
export interface Cancel extends Message {
  readonly type: "cancel";
}
export interface Close extends Message<string> {
  readonly type: "close";
  readonly to: string;
}
export type AccountMessage = Add | List | Pay | Later | Cancel | Close;

/** Throws a `Rejection` for 13 and an `Error` for 666. Both messages reveal the number of earlier entries. */
function check(n: number, list: readonly number[]): void {
  if (n === 13) throw new Rejection(`Bad luck after ${list.length - 1}`);
  if (n === 666) throw new Error(`A bug after ${list.length - 1}`);
}

export const Plain: Entity<AccountMessage> = entity<AccountMessage>("plain");
export class PlainAccount extends DurableActor<AccountMessage, { total: number; list: number[] }> {
  constructor() {
    super({ total: 0, list: [] });
  }
  add({ n }: Add): number {
    this.state.total += n;
    if (n !== 0) this.state.list.push(n);
    check(n, this.state.list);
    return this.state.total;
  }
  list(): number[] {
    return this.state.list;
  }
  pay({ to, n }: Pay, ctx: DurableContext<AccountMessage>): number {
    ctx.tell(Plain, to, { type: "add", n });
    return this.add({ type: "add", n: -n });
  }
  later({ ms, n }: Later, ctx: DurableContext<AccountMessage>): void {
    ctx.runLater(ms, { type: "add", n });
  }
  cancel(_: Cancel, ctx: DurableContext<AccountMessage>): void {
    ctx.cancelLater("add");
  }
  close({ to }: Close, ctx: DurableContext<AccountMessage>): string {
    ctx.tell(Plain, to, { type: "add", n: this.state.total });
    ctx.delete();
    return `closed with ${this.state.total}`;
  }
}

export class Balance {
  total = 0;
  list: number[] = [];
  added({ n }: { n: number }): void {
    this.total += n;
    if (n !== 0) this.list.push(n);
  }
}
export const Kept: Entity<AccountMessage> = entity<AccountMessage>("kept");
export class KeptAccount extends DurableActor<AccountMessage, Balance> {
  constructor() {
    super(new Balance());
  }
  add({ n }: Add): number {
    if (n !== 0) this.persist({ type: "added", n });
    check(n, this.state.list);
    return this.state.total;
  }
  list(): number[] {
    return [...this.state.list];
  }
  pay({ to, n }: Pay, ctx: DurableContext<AccountMessage>): number {
    ctx.tell(Kept, to, { type: "add", n });
    return this.add({ type: "add", n: -n });
  }
  later({ ms, n }: Later, ctx: DurableContext<AccountMessage>): void {
    ctx.runLater(ms, { type: "add", n });
  }
  cancel(_: Cancel, ctx: DurableContext<AccountMessage>): void {
    ctx.cancelLater("add");
  }
  close({ to }: Close, ctx: DurableContext<AccountMessage>): string {
    ctx.tell(Kept, to, { type: "add", n: this.state.total });
    ctx.delete();
    return `closed with ${this.state.total}`;
  }
}

/** Simulates one process lifetime: hosts both kinds of account, runs `act`, and closes. */
export async function live<T, C extends Clock = ManualClock>(
  store: Store,
  act: (entities: Entities, clock: NoInfer<C>, system: ActorSystem) => Promise<T>,
  // Without this argument, `C` has its default.
  clock: C = new ManualClock() as Clock as C,
): Promise<T> {
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Plain, () => new PlainAccount());
  entities.host(Kept, () => new KeptAccount());
  return await act(entities, clock, system);
}

export const add = (n: number): Add => ({ type: "add", n });
