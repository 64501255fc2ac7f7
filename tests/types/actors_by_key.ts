/**
 * Which kinds take addresses and streams. The compiler checks this file; nothing runs it.
 * @module
 */

import type { ReadableStream as NodeStream } from "node:stream/web";
import {
  type AddrOf,
  type AnyMessage,
  ask,
  type Handlers,
  type Message,
  type MessagesOf,
  MethodActor,
  type Spawnable,
  tell,
} from "../../mod.ts";
import {
  DurableMethodActor,
  type Entities,
  type Entity,
  entity,
  type EntityRef,
  type MessagesCheck,
} from "../../src/durable/mod.ts";

declare class Viewer extends MethodActor {
  show(): void;
}
declare class Room extends MethodActor {
  join(fields: { viewer: AddrOf<Viewer> }): AddrOf<Room>;
  lines(): ReadableStream<string>;
  file(): { body: NodeStream<Uint8Array> };
}
declare class Sandbox extends MethodActor {
  open(): AddrOf<Sandbox>;
  put(fields: { body: ReadableStream<string> }): void;
  putFile(fields: { body: NodeStream<string> }): void;
}

export async function addressesAndReplies(entities: Entities, viewer: AddrOf<Viewer>): Promise<void> {
  const Rooms: Entity<MessagesOf<Room>> = entity<Room>("room");
  entities.hostInMemory(Rooms, () => new Room());
  entities.node?.expose(Viewer, ["show"]);
  // @ts-expect-error: A viewer has no such method.
  entities.node?.expose(Viewer, ["hide"]);
  const room = ask(entities.at(Rooms, "lobby"));
  (await room.join({ viewer })) satisfies AddrOf<Room>;
  (await room.lines()) satisfies ReadableStream<string>;
}

export async function uploads(
  entities: Entities,
  body: ReadableStream<string>,
  file: NodeStream<string>,
): Promise<void> {
  const Sandboxes = entity<Sandbox>("sandbox");
  entities.hostInMemory(Sandboxes, () => new Sandbox());
  // @ts-expect-error: It is another class.
  entities.hostInMemory(Sandboxes, () => new Room());
  const sandbox = entities.at(Sandboxes, "17");
  await ask(await ask(sandbox).open()).put({ body });
  // @ts-expect-error: A call by key takes no stream.
  await ask(sandbox).put({ body });
  // @ts-expect-error: A call by key takes no stream.
  await tell(sandbox).putFile({ body: file });
}

declare class Returns<T> extends MethodActor {
  get(): { value: T };
}
declare class DurableReturns<T> extends DurableMethodActor<object> {
  get(): { value: T };
}
type Join = Message & { type: "join"; viewer: AddrOf<Viewer> };

export function refusedKinds(): void {
  entity<Returns<ReadableStream<AddrOf<Viewer>>>>("kind");
  entity<DurableReturns<string>>("kind");
  // @ts-expect-error: The chunks are checked too.
  entity<Returns<NodeStream<() => void>>>("kind");
  // @ts-expect-error: The address of an entity does not travel.
  entity<Returns<EntityRef<Join>>>("kind");
  // @ts-expect-error: A durable actor returns no stream.
  entity<DurableReturns<ReadableStream<string>>>("kind");
  // @ts-expect-error: A durable actor returns no address.
  entity<DurableReturns<AddrOf<Viewer>>>("kind");
  // @ts-expect-error: Messages do not say how they are hosted.
  entity<Join>("kind");
  "addresses and streams need hostInMemory(), and a kind that is declared from the actor's class" satisfies MessagesCheck<
    Join
  >;
}

declare class Till extends DurableMethodActor<object> {
  pay(fields: { money: { plus(): number } }): void;
}

export async function uncheckedKinds(entities: Entities): Promise<void> {
  await ask(entities.at(entity<Till>("till" as never), "1")).pay({ money: { plus: () => 1 } });
}

/** A test double need not know of the messages that only an actor's own address takes. */
export const double: Pick<Entities, "hostInMemory"> = {
  hostInMemory<M extends AnyMessage>(_kind: Entity<M>, _make: (key: string) => Spawnable<M> & Handlers<M>): void {},
};
