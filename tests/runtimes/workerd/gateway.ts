// The gateway that the client in workerd connects to. It runs in the process of the test.

import { DurableMethodActor, type Entities, entity } from "@cinema/cinema/durable";
import { type Gateway, gateway } from "@cinema/cinema/web";

class Room extends DurableMethodActor<{ visits: number }> {
  visit(): number {
    return ++this.state.visits;
  }
  visits(): number {
    return this.state.visits;
  }
}

/** Hosts the rooms, and returns their gateway. */
export function openGateway(entities: Entities): Gateway<unknown> {
  const Rooms = entity<Room>("room");
  entities.host(Rooms, () => new Room({ visits: 0 }));
  return gateway(entities, {
    origins: [],
    authenticate: () => ({ id: "ada" }),
    kinds: ({ expose, accept }) => ({
      room: expose(Rooms, { allow: () => true, send: { visit: accept() }, live: { visits: accept() } }),
    }),
  });
}
