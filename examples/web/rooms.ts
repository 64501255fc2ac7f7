/**
 * Chat rooms: durable actors that store each line as an event. Whoever has been there longest is the moderator.
 *
 * @module
 */

import type { MessagesOf } from "@cinema/cinema";
import { DurableMethodActor, type Entity, entity } from "@cinema/cinema/durable";
import type { PresenceNotice } from "@cinema/cinema/web";

export const Rooms: Entity<MessagesOf<Room>> = entity<Room>("room");

/** The state of a room. The lines themselves stay in its events, where pages read them. */
export class Log {
  lines = 0;
  moderator: string | null = null;
  said(_: { user: string; text: string }): void {
    this.lines++;
  }
  appointed({ user }: { user: string | null }): void {
    this.moderator = user;
  }
}

export class Room extends DurableMethodActor<Log> {
  say({ user, text }: { user: string; text: string }): void {
    this.persist({ type: "said", user, text });
  }
  present({ values, isComplete }: PresenceNotice<{ name: string }>): void {
    const { moderator } = this.state;
    const mayBeHere = moderator !== null && (!isComplete || values.some(({ name }) => name === moderator));
    const user = mayBeHere ? moderator : values[0]?.name ?? null;
    if (user !== moderator) this.persist({ type: "appointed", user });
  }
  moderator(): string | null {
    return this.state.moderator;
  }
  count(): number {
    return this.state.lines;
  }
}
