// A kind with events to follow, and readers that collect what they get.

import type { Message } from "../../../../mod.ts";
import type { PresenceChange } from "../../../../src/durable/feed/presence.ts";
import {
  feedsOf,
  type FeedSubscriptions,
  type PresenceSubscription,
} from "../../../../src/durable/feed/feed_subscriptions.ts";
import {
  DurableActor,
  type DurableContext,
  type Entities,
  type Entity,
  entity,
  type EventOf,
  type Followed,
  type FollowOptions,
} from "../../../../src/durable/mod.ts";

interface Say extends Message {
  type: "say";
  texts: string[];
}
interface Close extends Message {
  type: "close";
}
interface Lines extends Message<string[]> {
  type: "lines";
}
type RoomMessage = Say | Close | Lines;

export const Rooms: Entity<RoomMessage> = entity<RoomMessage>("room");

export class Log {
  lines: string[] = [];
  said({ text }: { text: string }): void {
    this.lines.push(text.slice(0, 20));
  }
}

export class Room extends DurableActor<RoomMessage, Log> {
  say({ texts }: Say): void {
    for (const text of texts) this.persist({ type: "said", text });
  }
  close(_: Close, ctx: DurableContext<RoomMessage>): void {
    ctx.delete();
  }
  lines(): string[] {
    return [...this.state.lines];
  }
}

export function hostRooms(entities: Entities): void {
  entities.host(Rooms, () => new Room(new Log()));
}

export function say(entities: Entities, key: string, ...texts: string[]): Promise<void> {
  return entities.at(Rooms, key).send({ type: "say", texts });
}

/** The numbers from `from` to `to`, as texts. */
export function numbers(from: number, to: number): string[] {
  return Array.from({ length: to - from + 1 }, (_, index) => `${from + index}`);
}

/** Follows the events of a chat room in the background, like a browser tab. */
export class Tab {
  /** The texts, with "reset", "truncated" and "~deleted" among them. */
  readonly seen: string[] = [];
  readonly cursors: string[] = [];
  /** Resolves with the error of the stream, if any. */
  readonly ended: Promise<unknown>;
  isEnded = false;
  readonly #reader: ReadableStreamDefaultReader<Followed<EventOf<Log>>>;
  #wake: (() => void) | undefined;

  /** `pause` is awaited before each read, to simulate a slow reader. */
  constructor(
    entities: Entities,
    key: string,
    options?: FollowOptions,
    pause?: () => Promise<unknown> | undefined,
  ) {
    this.#reader = entities.follow(Rooms, key, Log, options).getReader();
    this.ended = this.#read(pause).catch((error) => error).finally(() => (this.isEnded = true, this.#wake?.()));
  }

  /** The texts since the last reset, truncation or deletion. */
  get shown(): string[] {
    return this.seen.slice(this.seen.findLastIndex((text) => /^(reset|truncated|~deleted)$/.test(text)) + 1);
  }

  /** Waits until `text` is the last item or the stream ends, and returns all items seen. */
  async until(text: string): Promise<string[]> {
    while (this.seen.at(-1) !== text && !this.isEnded) await new Promise<void>((resolve) => this.#wake = resolve);
    return this.seen;
  }

  close(): Promise<void> {
    return this.#reader.cancel();
  }

  async #read(pause: (() => Promise<unknown> | undefined) | undefined): Promise<void> {
    for (;;) {
      await pause?.();
      const { value: item } = await this.#reader.read();
      if (item === undefined) return;
      if (item.kind === "reset") this.seen.push(item.isTruncated ? "truncated" : "reset");
      else {
        this.cursors.push(item.cursor);
        this.seen.push(item.event.type === "said" ? item.event.text : item.event.type);
      }
      this.#wake?.();
    }
  }
}

export interface Member extends PresenceSubscription {
  readonly changes: PresenceChange[];
  names(): string[];
}

/** Joins a room's presence, and tracks who is present. */
export function join(entities: Entities, key: string, name: string | undefined): Member {
  const entries = new Map<string, string>();
  const changes: PresenceChange[] = [];
  const subscription = (feedsOf(entities) as FeedSubscriptions).join(Rooms, key, name, {
    presence(change) {
      changes.push(change);
      if (change.isWhole) entries.clear();
      for (const id of change.gone) entries.delete(id);
      for (const [id, text] of change.set) entries.set(id, text);
    },
    ended() {},
  });
  return { ...subscription, changes, names: () => [...entries.values()].sort() };
}
