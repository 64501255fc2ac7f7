/**
 * Chat rooms: durable actors that store each line as an event. They know nothing of pages or sockets.
 *
 * @module
 */

import type { Message } from "@cinema/cinema";
import { DurableActor, type Entity, entity } from "@cinema/cinema/durable";

export interface Say extends Message {
  type: "say";
  user: string;
  text: string;
}
export interface Count extends Message<number> {
  type: "count";
}
export const Rooms: Entity<Say | Count> = entity<Say | Count>("room");

/** The state of a room. The lines themselves stay in its events, where pages read them. */
export class Log {
  lines = 0;
  said(_: { user: string; text: string }): void {
    this.lines++;
  }
}

export class Room extends DurableActor<Say | Count, Log> {
  say({ user, text }: Say): void {
    this.persist({ type: "said", user, text });
  }
  count(): number {
    return this.state.lines;
  }
}
