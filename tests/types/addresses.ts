/** What the compiler accepts of addresses in messages. */

import { type ActorRef, type AddrOf, ask, type MessagesOf, MethodActor } from "../../mod.ts";
import type { ClusterNode, ClusterRemoteAddr } from "../../cluster/mod.ts";
import { json, type JsonCarries, protocol, type RemoteClient } from "../../remote/mod.ts";
import type { EntityRef } from "../../src/durable/mod.ts";

declare class Guest extends MethodActor {
  line(_: { text: string }): void;
  moved(_: { to: AddrOf<Room> }): void;
}
declare class Screen extends MethodActor {
  line(_: { text: string }): void;
}
declare class Counter extends MethodActor {
  line(_: { text: number }): void;
}
declare class Room extends MethodActor {
  enter(_: { guest: AddrOf<Guest>; screens?: ActorRef<MessagesOf<Screen>>[] }): Map<string, AddrOf<Room>>;
  named(_: { guest: ClusterRemoteAddr<MessagesOf<Guest>> }): void;
  keyed(): EntityRef<MessagesOf<Guest>>;
}

export async function addresses(node: ClusterNode, client: RemoteClient, guest: AddrOf<Guest>): Promise<void> {
  const Rooms = protocol(Room, ["enter"]);
  node.expose(Guest, ["line", "moved"]);
  node.expose(guest, protocol(Guest, ["line"]));
  node.expose(Guest, protocol(Screen, ["line"]));
  protocol<Extract<MessagesOf<Guest>, { type: "moved" }>>({ moved: { name: "Moved", request: json() } });
  (await ask(client.remoteAddr("room", Rooms)).enter({ guest })).get("") satisfies AddrOf<Room> | undefined;

  // @ts-expect-error The class lacks the methods of the protocol.
  node.expose(Guest, Rooms);
  // @ts-expect-error Its method takes other fields.
  node.expose(Counter, protocol(Screen, ["line"]));
  // @ts-expect-error The actor lacks the methods of the protocol.
  node.expose(guest, Rooms);
  // @ts-expect-error The class has no such method.
  node.expose(Guest, ["enter"]);
  // @ts-expect-error The method takes what cannot be sent.
  node.expose(Room, ["named"]);
  // @ts-expect-error Only a local actor can be exposed.
  node.expose(client.remoteAddr("room", Rooms), Rooms);
  // @ts-expect-error A named address is sent as its name.
  protocol(Room, ["named"]);
  // @ts-expect-error The address of an entity is sent as its key.
  protocol(Room, ["keyed"]);
  // @ts-expect-error No store takes an address.
  "JSON" satisfies JsonCarries<{ guest: AddrOf<Guest> }>;
}
