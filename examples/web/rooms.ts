/**
 * Chat rooms: durable actors that store each line as an event. They know nothing of pages or sockets.
 *
 * @module
 */

import type { MessagesOf } from "@cinema/cinema";
import { DurableMethodActor, type Entity, entity } from "@cinema/cinema/durable";

export const Rooms: Entity<MessagesOf<Room>> = entity<Room>("room");

/** The state of a room. The lines themselves stay in its events, where pages read them. */
export class Log {
  lines = 0;
  said(_: { user: string; text: string }): void {
    this.lines++;
  }
}

export class Room extends DurableMethodActor<Log> {
  say({ user, text }: { user: string; text: string }): void {
    this.persist({ type: "said", user, text });
  }
  count(): number {
    return this.state.lines;
  }
}
