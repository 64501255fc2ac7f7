/**
 * What the compiler promises about protocols and remote addresses. The code is never run: see `support.ts`.
 *
 * @module
 */

import {
  Actor,
  type ActorRef,
  type Addr,
  ask,
  type ContextOf,
  Message,
  type MessagesOf,
  MethodActor,
  type SendResult,
  tell,
} from "@cinema/cinema";
import {
  type Codec,
  type LocalNode,
  type MessageRouter,
  type Payload,
  type Protocol,
  protocol,
  type RemoteAddr,
  type RemoteClient,
  type RemoteServer,
} from "@cinema/cinema/remote";
import type protobuf from "protobufjs";
import { same, types } from "./support.ts";

interface Add extends Message<{ value: number }> {
  readonly type: "add";
  readonly n: number;
}
interface Reset extends Message {
  readonly type: "reset";
}
interface Name extends Message<string> {
  readonly type: "name";
}
class Secret extends Message {
  readonly type = "secret";
  readonly #inner = 1;
  reveal(): number {
    return this.#inner;
  }
}

declare const operand: Codec<{ readonly n: number }>;
declare const result: Codec<{ value: number }>;
declare const text: Codec<string>;
declare const nothing: Codec<Record<never, never>>;
declare const reflected: protobuf.Type;

types("Payload is a message's fields without `type`", () => {
  same<Payload<Add>, { readonly n: number }>(true);
});

types("a protocol table needs exactly one entry per message", () => {
  const both = {
    add: { name: "Add", request: operand, reply: result },
    reset: { name: "Reset", request: nothing },
  } as const;
  const whole: Protocol<Add | Reset> = protocol<Add | Reset>(both);
  // @ts-expect-error: there is no entry for `reset`
  protocol<Add | Reset>({ add: both.add });
  // @ts-expect-error: nothing is called `other`
  protocol<Add>({ add: both.add, other: both.reset });
  // @ts-expect-error: it must be said which messages these are
  protocol({ add: both.add });
  return whole;
});

types("protocol() refuses codecs that do not match the message or reply type", () => {
  // @ts-expect-error: the request carries a number, not a text
  protocol<Add>({ add: { name: "Add", request: text, reply: result } });
  // @ts-expect-error: the reply is an object, not a text
  protocol<Add>({ add: { name: "Add", request: operand, reply: text } });
  // @ts-expect-error: its reply needs a codec
  protocol<Add>({ add: { name: "Add", request: operand } });
  // @ts-expect-error: it has no reply
  protocol<Reset>({ reset: { name: "Reset", request: nothing, reply: text } });
  // @ts-expect-error: it has no name
  protocol<Reset>({ reset: { request: nothing } });
});

types("a protobufjs reflection type is a codec only for object types", () => {
  protocol<Add>({ add: { name: "Add", request: reflected, reply: reflected } });
  // @ts-expect-error: protobufjs has no message that is a text
  protocol<Name>({ name: { name: "Name", request: reflected, reply: reflected } });
});

types("protocol() refuses a message with private members", () => {
  // @ts-expect-error: what is private stays here
  protocol<Secret>({ secret: { name: "Secret", request: nothing } });
  return new Secret();
});

types("Protocol is invariant in its messages", (small: Protocol<Add>, big: Protocol<Add | Reset>) => {
  // @ts-expect-error: it lacks `reset`
  const bigger: Protocol<Add | Reset> = small;
  // @ts-expect-error: it has more
  const smaller: Protocol<Add> = big;
  return [bigger, smaller];
});

types("RemoteAddr is assignable to an ActorRef of the same or fewer messages", (
  remote: RemoteAddr<Add | Reset>,
  local: Addr<Add | Reset>,
) => {
  const refs: ActorRef<Add>[] = [remote, local];
  const less: RemoteAddr<Reset> = remote;
  // @ts-expect-error: it does not take `name`
  const more: ActorRef<Add | Name> = remote;
  return [refs, less, more];
});

types("a remote address sends what its protocol has, and the reply has its type", async (
  client: RemoteClient,
  both: Protocol<Add | Reset>,
) => {
  const remote = client.remoteAddr("calculator", both);
  const { value } = await remote.send({ type: "add", n: 1 });
  same<typeof value, number>(true);
  same<Awaited<ReturnType<typeof remote.doSend>>, Awaited<ReturnType<ActorRef<Add>["doSend"]>>>(true);
  // @ts-expect-error: `n` is missing
  await remote.send({ type: "add" });
  // @ts-expect-error: the protocol has no `name`
  await remote.doSend({ type: "name" });
});

types("route() accepts only a protocol whose messages the actor handles", (
  router: MessageRouter,
  node: LocalNode,
  addr: Addr<Add | Reset>,
  small: Protocol<Add>,
  other: Protocol<Add | Name>,
) => {
  router.route(small, node.handler(addr, { name: "calculator" }));
  // @ts-expect-error: the actor does not take `name`
  router.route(other, node.handler(addr, { name: "calculator" }));
});

declare class Shelf extends MethodActor {
  constructor(size: number);
  size: number;
  put(fields: { item: string; at: Date }): Promise<number>;
  clear(_: object, ctx: ContextOf<Shelf>): void;
  each(fields: { visit: () => void }): void;
  reader(): () => string;
}
declare class Adder extends Actor<Add | Reset> {}

types("protocol(Class, methods) exposes only the listed methods, which must be JSON-serializable", () => {
  const Shelving = protocol(Shelf, ["put", "clear"]);
  protocol(Adder, ["add"]) satisfies Protocol<Add>;
  const _annotated: Protocol<Add | Reset> = protocol(Adder, ["add", "reset"]);
  // @ts-expect-error: The list lacks a message of the annotation.
  const _partial: Protocol<Add | Reset> = protocol(Adder, ["add"]);
  // @ts-expect-error: It is not a method.
  protocol(Shelf, ["size"]);
  // @ts-expect-error: A hook is not a message.
  protocol(Shelf, ["started"]);
  // @ts-expect-error: The argument has a function.
  protocol(Shelf, ["put", "each"]);
  // @ts-expect-error: The reply is a function.
  protocol(Shelf, ["reader"]);

  const server = {} as RemoteServer;
  server.register("shelf", {} as Addr<MessagesOf<Shelf>>, Shelving);
  // @ts-expect-error: The actor does not take these messages.
  server.register("shelf", {} as Addr<Add>, Shelving);

  const shelf = ({} as RemoteClient).remoteAddr("shelf", Shelving);
  ask(shelf).put({ item: "book", at: new Date() }) satisfies Promise<number>;
  tell(shelf).put({ item: "book", at: new Date() }, { timeout: 1 }) satisfies Promise<SendResult>;
  tell(shelf).clear();
  // @ts-expect-error: A field is missing.
  tell(shelf).put({ item: "book" });
  // @ts-expect-error: It is not listed.
  tell(shelf).reader();
});
