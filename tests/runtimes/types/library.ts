// A library whose exports have inferred types, which the compiler must be able to write into a declaration file.

// Users do not follow the lint rules of this repository.
// deno-lint-ignore-file

import {
  type ActorRef,
  ActorSystem,
  type AddrOf,
  type AnyMessage,
  ask,
  type ContextOf,
  type Message,
  type MessageOfType,
  type MessagesOf,
  MethodActor,
  type MethodReply,
  type Methods,
  pool,
  type Reply,
  tell,
  type Tells,
} from "@cinema/cinema";
import { DurableMethodActor, type Entities, entity } from "@cinema/cinema/durable";
import { protocol } from "@cinema/cinema/remote";

export class Bank extends MethodActor {
  url = "bank";
  private secret = 1;
  pay({ cents }: { cents: number }): boolean {
    return cents > this.secret;
  }
  balance(): number {
    return 1;
  }
  again(_: object, ctx: ContextOf<Bank>) {
    return ctx.restarts;
  }
}
export class Cart extends DurableMethodActor<{ n: number }> {
  add({ n }: { n: number }) {
    return this.state.n += n;
  }
}
export class Box<T> extends MethodActor {
  put({ item }: { item: T }) {
    return item;
  }
}
type Pay = Message<boolean> & { type: "pay"; cents: number };
type BankApi = Methods<MessagesOf<Bank>>;

// Addresses, kinds and messages.
declare const system: ActorSystem;
export const address = system.spawn(() => new Bank());
export const bank = ask(address);
export const told = tell(address);
export const pooled = ask(pool([address]));
export const spread = { ...bank };
export const { pay } = bank;
export const Banking = protocol(Bank, ["pay"]);
export const Carts = entity<Cart>("cart");
export const cartOf = (entities: Entities) => ask(entities.at(Carts, "1"));
export const boxOf = () => ask(system.spawn(() => new Box<string>()));
export const putIn = <T>(to: AddrOf<Box<T>>, item: T) => ask(to).put({ item });
export const stamped = (message: MessageOfType<MessagesOf<Bank>, "pay">) => ({ ...message, at: 1 });
export const stampedAll = (message: MessagesOf<Bank>) => ({ ...message, at: 1 });
export const rest = ({ type: _, ...fields }: MessagesOf<Bank>) => fields;
export const narrowed = (message: MessagesOf<Bank>) => message.type === "pay" ? message : undefined;

// Helpers that are generic in the messages.
export const wrap = <M extends AnyMessage>(to: ActorRef<M>) => ({ ask: ask(to), tell: tell(to) });
export const extended = <M extends AnyMessage>(to: ActorRef<M>) => Object.assign(ask(to), { id: to.id });
export const spreadOf = <M extends AnyMessage>(to: ActorRef<M>) => ({ ...ask(to), id: to.id });
export const methodOf = <M extends AnyMessage, K extends keyof Methods<M>>(to: ActorRef<M>, name: K) => ask(to)[name];
export const namesOf = <M extends AnyMessage>(api: Methods<M>) => Object.keys(api) as (keyof Methods<M>)[];
export const proxied = <M extends AnyMessage>(to: ActorRef<M>): Methods<M> => new Proxy(ask(to), {});
export const empty = <M extends AnyMessage>() => ({} as Methods<M>);
export const optional = <M extends AnyMessage>(api?: Methods<M>) => api;
export const optionalPaid = optional(bank)?.pay({ cents: 1 });

// Derived types and mocks.
export const byName = <K extends keyof BankApi>(name: K, ...args: Parameters<BankApi[K]>) => [name, args];
export type Result<K extends keyof BankApi> = Awaited<ReturnType<BankApi[K]>>;
export type Mocked = { [K in keyof BankApi]: (...args: Parameters<BankApi[K]>) => ReturnType<BankApi[K]> };
export type MessagesIn<T> = T extends Methods<infer M> ? M : never;
export const back: MessagesIn<typeof bank> = { type: "pay", cents: 1 };
export interface Richer extends BankApi {
  close(): void;
}
export const mock: BankApi = { pay: async ({ cents }) => cents > 0, balance: async () => 1, again: async () => 1 };
export const some = { pay: async ({ cents }) => cents > 0 } satisfies Partial<BankApi>;
export const picked: Pick<BankApi, "pay"> = some;
export const toldMock: Tells<MessagesOf<Bank>> = {
  pay: async () => "sent",
  balance: async () => "sent",
  again: async () => "sent",
};
export const table: Record<string, (fields: never) => Promise<unknown>> = bank;
export const values = Object.values(mock).map((method) => method.length);
export function timed<T extends Record<string, (...args: any[]) => Promise<unknown>>>(api: T): T {
  return api;
}
export const timedBank = timed(bank);
export const timedTold = timed(told);

// Loose and partly known types.
export const anyApi: Methods<any> = bank;
export const loose = (to: any) => ask<any>(to).whatever({});
export const looseAddr = (to: ActorRef<AnyMessage>) => ask(to).whatever({});
export const generic = <A extends Bank>(to: AddrOf<A>) => ask(to);
export const paying = <M extends AnyMessage>(to: ActorRef<M | Pay>) => ask<Pay>(to).pay({ cents: 1 });
export const reply: Reply<MessageOfType<MessagesOf<Bank>, "pay">> = true;
export const either = (a: BankApi | Methods<Pay>) => a.pay({ cents: 1 });
export const dynamic = <K extends "balance" | "again">(name: K) => bank[name]();

// Classes that a declaration file cannot name, or that refer to themselves.
export function local() {
  class Hidden extends MethodActor {
    #n = 1;
    hello() {
      return this.#n;
    }
  }
  return ask(system.spawn(() => new Hidden())).hello;
}
export class Self extends MethodActor {
  one() {
    return 1;
  }
  async two(_: object, ctx: ContextOf<Self>): Promise<void> {
    await tell(ctx.address).one();
  }
}
export function counters(name: string) {
  class Counter extends DurableMethodActor<{ n: number }> {
    #step = 1;
    add() {
      return this.state.n += this.#step;
    }
  }
  return entity<Counter>(name);
}
export const anyTold: Tells<any> = told;
export const frozen = <M extends AnyMessage>(to: ActorRef<M>) => Object.freeze(ask(to));
export const toldBy = <M extends AnyMessage, K extends keyof Tells<M>>(to: ActorRef<M>, name: K) => tell(to)[name];
export const toldIn = <T>(to: AddrOf<Box<T>>, item: T) => tell(to).put({ item });

// Declared messages with type parameters.
type Put<T> = Message<T> & { type: "put"; item: T };
interface Get<T> extends Message<T> {
  type: "get";
}
export const getFrom = <T>(to: ActorRef<Get<T> | Put<T>>) => ask(to).get;
export const fakeBox = <T>(item: T): Pick<Methods<Get<T> | Pay>, "pay"> => ({ pay: async () => item !== null });
export const paidBeside = <T>(to: ActorRef<Get<T> | Pay>) => ask(to).pay({ cents: 1 });
export const paidBound = <M extends Pay>(to: ActorRef<M>) => Object.keys(ask(to));
// @ts-expect-error The methods are read-only.
bank.pay = mock.pay;

// An address fits wherever its messages fit, whichever class declares them.
class FakeBank extends MethodActor {
  pay(_: { cents: number }): boolean {
    return true;
  }
  balance(): number {
    return 0;
  }
  again(): number {
    return 0;
  }
  reset(): void {}
}
export const fake: AddrOf<Bank> = system.spawn(() => new FakeBank());
export const fakeApi: BankApi = ask(system.spawn(() => new FakeBank()));
export const declared: ActorRef<Pay> = address;
// @ts-expect-error A field is not a message.
bank.url;
// @ts-expect-error A narrowed address hides the other methods.
ask<MessageOfType<MessagesOf<Bank>, "pay">>(address).balance;

// The messages of methods are structural.
export const retyped = (message: MessageOfType<MessagesOf<Bank>, "again">) =>
  address.send({ ...message, type: "balance" });
export const replyOf = (message: MessageOfType<MessagesOf<Bank>, "pay">): MethodReply<Bank["pay"]> => message;

// Generic code knows that the keys are message types, and can call the methods that it has named.
export const typeOf = <M extends AnyMessage>(name: keyof Methods<M>): M["type"] => name;
export const paidAmong = <M extends AnyMessage>(to: ActorRef<M | Pay>): Promise<boolean> => ask(to).pay({ cents: 1 });
export const payAmong = <M extends AnyMessage>(to: ActorRef<M | Pay>) => ask(to).pay;
export type PayAmong<M extends AnyMessage> = Methods<M | Pay>["pay"];
export const listed = <M extends AnyMessage>(name: keyof Methods<M>) => [name];
export const byType = <M extends AnyMessage>(api: Methods<M>, type: Exclude<M["type"], "then" | "toJSON">) => api[type];

// An exported alias keeps its name, and a private one is inlined.
export namespace clients {
  interface Row {
    id: string;
  }
  class Table extends MethodActor {
    first(): Row {
      return { id: "1" };
    }
  }
  type Private<M extends AnyMessage> = Methods<M>;
  export type TableApi = Methods<MessagesOf<Table>>;
  export const table = (): TableApi => ask(system.spawn(() => new Table()));
  export const of = <M extends AnyMessage>(to: ActorRef<M>): Private<M> => ask(to);
}
export const tables = [clients.table()];
export const clientOf = <M extends AnyMessage>(to: ActorRef<M>) => clients.of(to);

// The message of a method has the same structure as a declared message.
type PayCall = MessageOfType<MessagesOf<Bank>, "pay">;
type DeepPartial<T> = T extends object ? { [K in keyof T]?: DeepPartial<T[K]> } : T;
type DeepReadonly<T> = { readonly [K in keyof T]: DeepReadonly<T[K]> };
export const deepPartial = (message: Pay): DeepPartial<PayCall> => message;
export const deepReadonly = (message: Pay): DeepReadonly<PayCall> => message;
export interface TwoBases extends PayCall, Message<boolean> {
  type: "pay";
}

// A message whose type is `string` or a pattern does not hide the named methods.
declare const open: ActorRef<MessagesOf<Bank> | AnyMessage>;
declare const patterned: ActorRef<Pay | Message<number> & { type: `p${string}`; n: number }>;
export const named: Promise<number> = ask(open).balance();
export const unnamed = [ask(open).other({}), tell(open).other()];
export const besidePattern: Promise<boolean> = ask(patterned).pay({ cents: 1 });
// @ts-expect-error The fields of a named method are still checked.
ask(open).pay({ cents: "1" });

// A reply can be the proxy of its own actor, if an interface names it.
interface Folder extends Methods<Pay | OpenFolder> {}
interface OpenFolder extends Message<Folder> {
  type: "open";
}
export const paidInside = async (folder: Folder) => (await folder.open()).pay({ cents: 1 });

// A proxy is a plain object type.
export const fromAny = (api: Methods<any>): Methods<Pay> => api;
export const functions = <M extends AnyMessage>(api: Methods<M>): Record<string, Function> => api;
export const fewer = <M extends AnyMessage>(api: Methods<M | Pay>): Methods<M> => api;

// A method of a partly generic proxy can be wrapped.
declare function retried<A extends unknown[], R>(call: (...args: A) => Promise<R>): (...args: A) => Promise<R>;
export function payWithRetries<M extends AnyMessage>(to: ActorRef<M | Pay>) {
  let { pay } = ask(to);
  pay = retried(pay);
  return pay({ cents: 1 });
}

// A reply can name the proxy of its own actor directly.
type Tree = Pay | Message<Methods<Tree>> & { type: "child" };
export const paidBelow = async (to: ActorRef<Tree>) => (await ask(to).child()).pay({ cents: 1 });

// Generic code can iterate over a mock.
export function forEachMethod<M extends AnyMessage>(api: Methods<M>, visit: (method: unknown) => void) {
  for (const name in api) visit(api[name]);
}
