/**
 * Chat rooms: durable actors that store each line as an event. Whoever has been there longest is the moderator.
 *
 * @module
 */

import type { MessagesOf } from "@cinema/cinema";
import { Collection, DurableMethodActor, type Entity, entity } from "@cinema/cinema/durable";
import type { PresenceNotice } from "@cinema/cinema/web";

export const Rooms: Entity<MessagesOf<Room>> = entity<Room>("room");

/** A line of the chat. The sender's page chooses the id. */
interface Line {
  id: string;
  user: string;
  text: string;
}

/** The state of a room. The lines themselves stay in its events, where pages read them. */
export class Log {
  lines = 0;
  moderator: string | null = null;
  said(_: Line): void {
    this.lines++;
  }
  appointed({ user }: { user: string | null }): void {
    this.moderator = user;
  }
}

export class Room extends DurableMethodActor<Log> {
  /** The client's own retries are handled once. A reloaded page has a new client, so its repeats need these ids. */
  readonly #heard = new Collection<[user: string, id: string], boolean>(this, "heard");

  async say({ id, user, text }: Line): Promise<void> {
    if (await this.#heard.read([user, id])) return;
    this.#heard.set([user, id], true);
    this.persist({ type: "said", id, user, text });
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
