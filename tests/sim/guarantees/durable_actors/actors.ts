/**
 * The actors under test. Each keeps a log of what it has handled: in its state, as events, or in a collection. The
 * final log gives the order of its changes. Each run of a handler takes a nonce, so a reply shows which run it came
 * from.
 * @module
 */

import { Actor, type Message, type MessagesOf, Rejection } from "@cinema/cinema";
import {
  Collection,
  DurableActor,
  type DurableContext,
  DurableMethodActor,
  type Ended,
  type Entities,
  type Entity,
  entity,
  workflow,
} from "@cinema/cinema/durable";
import { type Change, type Handling, nameOf, type Place, type Timer } from "./plan.ts";

/** A line in an actor's log. */
export interface Entry {
  readonly id: string;
  readonly nonce: number;
  readonly now: number;
  /** The id of the next entry, if that is a change. Its handler sets this field in place, except in an event. */
  next?: string;
}

/** What a handler has seen: the length of the log, and its last id. */
export interface Sight {
  readonly length: number;
  readonly last: string;
  readonly nonce: number;
}

export type Command =
  | Message<Sight> & Change & Place & { readonly type: "change" | "changeAsync"; readonly id: string }
  | Message<Sight> & { readonly type: "read" | "readAsync" }
  | Message & Stored & { readonly type: "told" | "toldAsync" }
  | Message & Ended<string> & { readonly type: "ended" }
  | Message<readonly Entry[]> & { readonly type: "dump" };

type Context = DurableContext<Command>;
type ChangeCommand = Change & Place & { readonly id: string };
type LogEnd = Omit<Sight, "nonce"> & { readonly lastEntry?: Entry | undefined };
/** A tell or a timer. Its handler sets the timer `again`. */
type Stored = { readonly id: string; readonly fate?: Handling["fate"]; readonly again?: Timer };
type Note = Message & Stored & { readonly type: "note" };

/** A subclass, which a repeated call must get too. */
export class Refusal extends Rejection<Sight> {}

/** Enough events for a snapshot. */
const PADDING_EVENTS = 100;
/** A reply of this length is too large for the cache of answers. */
const LARGE_REPLY_LENGTH = 2_100;

/** What the handlers use outside of their actors. */
export interface Outside {
  nonce(): number;
  work(): Promise<void>;
  /** Throws the first time that it gets an id. */
  failOnce(id: string): void;
  /** Called by an in-memory actor that has handled a tell. */
  sink(id: string): void;
  project(key: string, ids: readonly string[]): void;
}

/** Keeps the logs of a deleted actor, one for each of its lives. */
export class Archive extends DurableMethodActor<{ lives: Set<Entry[]> }> {
  keep({ log }: { log: Entry[] }): void {
    this.state.lives.add(log);
  }
  lives(): Entry[][] {
    return [...this.state.lives];
  }
}

export const KINDS: Readonly<Record<Place["kind"], Entity<Command>>> = {
  plain: entity("plain"),
  events: entity("events"),
  rows: entity("rows"),
};
export const Archives: Entity<MessagesOf<Archive>> = entity<Archive>("archive");
const Jobs = workflow<Place & { id: string }, string, { type: "go" }>("job");
const Sinks = entity<Note>("sink");

abstract class Logger<S extends object> extends DurableActor<Command, S> {
  readonly #outside: Outside;

  constructor(initial: S, outside: Outside) {
    super(initial as never);
    this.#outside = outside;
  }

  abstract dump(): readonly Entry[] | Promise<readonly Entry[]>;
  protected abstract append(entry: Entry): void;
  protected abstract look(): LogEnd;
  protected lookAsync(): Promise<LogEnd> {
    return Promise.resolve(this.look());
  }

  read(): Sight {
    return this.#see(this.look());
  }
  async readAsync(): Promise<Sight> {
    const sight = this.#see(await this.lookAsync());
    await this.#outside.work();
    return sight;
  }
  change(change: ChangeCommand, ctx: Context): Sight {
    const before = this.#apply(change, this.look(), ctx);
    if (change.deletes) this.#delete(change, this.dump() as Entry[], ctx);
    return endOf(change, before);
  }
  async changeAsync(change: ChangeCommand, ctx: Context): Promise<Sight> {
    const before = this.#apply(change, await this.lookAsync(), ctx);
    if (change.deletes) this.#delete(change, await this.dump(), ctx);
    await this.#outside.work();
    return endOf(change, before);
  }
  told({ id, fate, again }: Stored, ctx: Context): void {
    this.append({ id, nonce: 0, now: ctx.now });
    if (again !== undefined) setTimer(`${id}.again`, again, ctx);
    if (fate === "flaky") this.#outside.failOnce(id);
    if (fate === "reject") throw new Rejection("No");
  }
  async toldAsync(message: Stored, ctx: Context): Promise<void> {
    this.told(message, ctx);
    await this.#outside.work();
  }
  ended({ outcome }: Ended<string>, ctx: Context): void {
    this.told({ id: outcome.ok ? `${outcome.value}.reply` : `failure ${outcome.error}` }, ctx);
  }

  #see({ length, last }: LogEnd): Sight {
    return { length, last, nonce: this.#outside.nonce() };
  }

  #apply({ id, kind, tells, timer, start, tellsMemory }: ChangeCommand, end: LogEnd, ctx: Context): Sight {
    const before = this.#see(end);
    if (end.lastEntry !== undefined) end.lastEntry.next = id;
    this.append({ id, nonce: before.nonce, now: ctx.now });
    for (const [index, { kind, key, isAsync, fate, tries }] of tells.entries()) {
      ctx.tell(KINDS[kind], key, { type: isAsync ? "toldAsync" : "told", id: `${id}.tell${index}`, fate }, { tries });
    }
    if (timer !== undefined) setTimer(`${id}.timer`, timer, ctx);
    const input = { id, kind, key: ctx.key };
    if (start === "by key") ctx.start(Jobs, id, input);
    if (start === "with reply") ctx.tell(Jobs, ctx.start(Jobs, { input, reply: "ended" as never }), { type: "go" });
    if (tellsMemory !== undefined) ctx.tell(Sinks, ctx.key, { type: "note", id, fate: tellsMemory });
    return before;
  }

  #delete(place: Place, log: readonly Entry[], ctx: Context): void {
    ctx.tell(Archives, nameOf(place), { type: "keep", log: log.map((entry) => ({ ...entry })) });
    ctx.delete();
  }
}

function setTimer(id: string, timer: Timer, ctx: Context): void {
  const { name, ms, isAsync, fate, tries, isRepeated } = timer;
  const type = isAsync ? "toldAsync" : "told";
  if (ms === null) return ctx.cancelLater(type, name);
  ctx.runLater(ms, { type, id, fate, ...isRepeated && { again: { ...timer, isRepeated: false } } }, { name, tries });
}

function endOf({ id, fate }: ChangeCommand, before: Sight): Sight {
  const end = before.length % 2 === 1 ? fate.replace(" if odd", "") : fate;
  if (end === "throw") throw new Error(`As asked ${JSON.stringify(before)}`);
  // Answers that are large, or that JSON cannot hold, are kept in other ways than plain ones.
  const extra = [{ text: "x".repeat(LARGE_REPLY_LENGTH) }, { date: new Date(0) }][before.nonce % 5];
  if (end === "reject") throw new Refusal("No", { ...before, ...extra });
  return { length: before.length + 1, last: id, nonce: before.nonce, ...extra };
}

/** The state of the actors that keep their log as events. */
export class Journal {
  count = 0;
  log: Entry[] = [];

  added({ id, nonce, now }: Entry): void {
    this.count = this.log.push({ id, nonce, now });
  }
  padded(): void {}
}

class Plain extends Logger<Pick<Journal, "count" | "log">> {
  dump(): readonly Entry[] {
    return this.state.log;
  }
  protected append(entry: Entry): void {
    this.state.count = this.state.log.push(entry);
  }
  protected look(): LogEnd {
    const lastEntry = this.state.log.at(-1);
    return { length: this.state.count, last: lastEntry?.id ?? "", lastEntry };
  }
}

class Sourced extends Plain {
  protected override append(entry: Entry): void {
    this.persist({ type: "added", ...entry } as never);
    for (let n = 0; this.state.count === 6 && n < PADDING_EVENTS; n++) this.persist({ type: "padded" } as never);
  }
  protected override look(): LogEnd {
    return { ...super.look(), lastEntry: undefined };
  }
}

class Rows extends Logger<{ count: number }> {
  readonly #log = new Collection<number, Entry>(this, "log");
  /** Has one row, with the id of the last entry. */
  readonly #last = new Collection<number, string>(this, "last");

  async dump(): Promise<readonly Entry[]> {
    return (await this.#log.read({ limit: 10_000 })).map(([, entry]) => entry);
  }
  protected append(entry: Entry): void {
    if (this.state.count % 4 === 0) this.#last.clear();
    else this.#last.delete(this.state.count);
    this.#log.set(++this.state.count, entry);
    this.#last.set(this.state.count, entry.id);
  }
  protected look(): LogEnd {
    const last = this.#last.range({ limit: 9, reverse: true }).map(([, id]) => id).join();
    return { length: this.#log.size, last, lastEntry: this.#log.getMany([this.state.count, 1])[0] };
  }
  protected override async lookAsync(): Promise<LogEnd> {
    const reads = [this.#log.count(), this.#last.read({ limit: 9 }), this.#log.read(this.state.count)] as const;
    const [length, rows, lastEntry] = await Promise.all(reads);
    return { length, last: rows.map(([, id]) => id).join(), lastEntry };
  }
}

/** Hosts all kinds. Each release adds a migration that changes nothing. */
export function hostActors(entities: Entities, outside: Outside, how: { idleTimeout: number; release: number }): void {
  class Sink extends Actor<Note> {
    async note({ id, fate }: Note): Promise<void> {
      await outside.work();
      if (fate === "flaky") outside.failOnce(id);
      outside.sink(id);
    }
  }
  const options = { idleTimeout: how.idleTimeout, migrations: Array(how.release).fill({ keepsIndexes: true }) };
  const indexed = { ...options, indexes: { byCount: ["count"] } } as never;
  entities.host(KINDS.plain, () => new Plain({ count: 0, log: [] }, outside) as never, indexed);
  entities.host(KINDS.events, () => new Sourced(new Journal(), outside) as never, options);
  entities.host(KINDS.rows, () => new Rows({ count: 0 }, outside) as never, options);
  entities.host(Archives, () => new Archive({ lives: new Set() }));
  entities.hostInMemory(Sinks, () => new Sink());
  // With `rerun`, a start that took effect twice would run twice.
  entities.host(Jobs, async ({ id, kind, key }, { key: ownKey, receive, tell }) => {
    if (ownKey !== id) await receive("go");
    await tell(KINDS[kind], key, { type: "told", id: `${id}.job` });
    return id;
  }, { strict: true, rerun: "wait" });
  entities.project("copy", KINDS.events, Journal, (events) => {
    for (const [key, own] of Map.groupBy(events.filter(({ event }) => event.type === "added"), ({ key }) => key)) {
      outside.project(key, own.map(({ event }) => (event as Entry).id));
    }
  });
}
