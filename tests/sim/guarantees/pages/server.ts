/**
 * What the replicas offer to pages: chat rooms, and for each page a workflow that collects its notes.
 * @module
 */

import { type Message, type MessagesOf, Rejection } from "@cinema/cinema";
import {
  DurableMethodActor,
  type Entities,
  type Entity,
  entity,
  type Workflow,
  workflow,
} from "@cinema/cinema/durable";
import { type Gateway, gateway, type PresenceNotice } from "@cinema/cinema/web";
import type { Run } from "../world/run.ts";
import { STORE_EPOCH } from "../world/setup.ts";

export const ORIGIN = "https://chat.example";

/** Presence lists are events too, so the final log shows what the room knew at each call. */
export type Entry = { id: string; who: string } | Listed;

export type Listed = { list: string[]; now: number; host: string };
type Line = { id: string; who: string; isRejected?: boolean; extra?: string | null; padding?: string | undefined };
type Note = Message<number> & { type: "note"; id: string };

export class Log {
  entries: Entry[] = [];

  said({ id, who }: Line): void {
    this.entries.push({ id, who });
  }
  listed({ list, now, host }: Listed): void {
    this.entries.push({ list, now, host });
  }
}

export class Room extends DurableMethodActor<Log> {
  readonly #run: Run;

  constructor(run: Run) {
    super(new Log());
    this.#run = run;
  }
  say({ id, who, isRejected, extra, padding }: Line): number {
    for (let n = extra === "flood" ? 270 : 0; n > 0; n--) this.persist({ type: "said", id: `${id}.${n}`, who });
    this.persist({ type: "said", id, who, padding });
    if (isRejected) throw new Rejection("No");
    return this.state.entries.length;
  }
  async sayAsync(line: Line): Promise<number> {
    await this.#run.sleep(this.#run.dice.pick([0, 5, 50]));
    return this.say(line);
  }
  present({ values }: PresenceNotice<string>): void {
    this.persist({ type: "listed", list: [...values], now: this.#run.process.clock.now(), host: this.#run.host });
  }
  length(): number {
    return this.state.entries.length;
  }
  entries(): readonly Entry[] {
    return this.state.entries as Entry[];
  }
}

export const Rooms: Entity<MessagesOf<Room>> = entity<Room>("room");
/** Replies to each note with its position, and returns the ids of all notes when it gets {@linkcode STOP}. */
export const Drafts: Workflow<void, string[], Note> = workflow<void, string[], Note>("draft");
export const STOP = "stop";

/** Hosts both kinds. Each release adds a migration that changes nothing. */
export function hostKinds(entities: Entities, run: Run, idleTimeout: number): void {
  entities.host(Rooms, () => new Room(run), { idleTimeout, migrations: Array(run.release).fill({}) });
  entities.host(Drafts, async (_, { receive, reply }) => {
    const ids: string[] = [];
    for (let note = await receive("note"); note.id !== STOP; note = await receive("note")) {
      reply(note, ids.push(note.id));
    }
    return ids;
  }, { strict: true, idleTimeout });
}

/** A gateway that lets every page in, after a moment. Its token is its name, and the login of `p1` keeps expiring. */
export function openGateway(entities: Entities, run: Run): Gateway<unknown> {
  const allow = () => run.sleep(run.dice.pick([0, 0, 10])).then(() => true);
  return gateway(entities, {
    origins: [ORIGIN],
    authenticate: (token) => ({
      id: token!,
      ...token === "p1" && { expiresAt: STORE_EPOCH + run.process.clock.now() + 9_000 },
    }),
    kinds: ({ expose, accept }) => ({
      room: expose(Rooms, {
        allow,
        send: { say: accept(unchecked<Line>()), sayAsync: accept(unchecked<Line>()) },
        live: { length: accept() },
        follow: { state: Log, events: ["said"] },
        presence: ({ id }: { id: string }) => id,
        onPresence: "present",
      }),
      draft: expose(Drafts, {
        allow,
        start: accept(),
        send: { note: accept(unchecked<{ id: string }>()) },
        ask: { note: accept(unchecked<{ id: string }>()) },
      }),
    }),
  });
}

/** A schema that accepts any value. */
function unchecked<T>() {
  const validate = (value: unknown) => ({ value: value as T });
  return { "~standard": { version: 1, vendor: "test", validate, types: {} as { input: T; output: T } } } as const;
}
