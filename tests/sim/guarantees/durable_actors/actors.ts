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
import { type Change, nameOf, type Place } from "./plan.ts";

/** A line in an actor's log. */
export interface Entry {
  readonly id: string;
  readonly nonce: number;
  readonly now: number;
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
  | Message & { readonly type: "told" | "toldAsync"; readonly id: string; readonly isFlaky?: boolean }
  | Message & { readonly type: "fired" | "firedAsync"; readonly id: string }
  | Message & Ended<string> & { readonly type: "ended" }
  | Message<readonly Entry[]> & { readonly type: "dump" };

type Context = DurableContext<Command>;
type ChangeCommand = Change & Place & { readonly id: string };
type LogEnd = Omit<Sight, "nonce">;
type Note = Message & { readonly type: "note"; readonly id: string };

/** What the handlers use outside of their actors. */
export interface Outside {
  nonce(): number;
  work(): Promise<void>;
  /** Throws the first time that it gets an id. */
  failOnce(id: string): void;
  /** Called by an in-memory actor that gets a tell. */
  sink(id: string): void;
  project(key: string, ids: readonly string[]): void;
}

/** Keeps the logs of a deleted actor, one for each of its lives. */
export class Archive extends DurableMethodActor<{ lives: Entry[][] }> {
  keep({ log }: { log: Entry[] }): void {
    this.state.lives.push(log);
  }
  lives(): Entry[][] {
    return this.state.lives;
  }
}

export const KINDS: Readonly<Record<Place["kind"], Entity<Command>>> = {
  plain: entity("plain"),
  events: entity("events"),
  rows: entity("rows"),
};
export const Archives: Entity<MessagesOf<Archive>> = entity<Archive>("archive");
const Jobs = workflow<Place & { id: string }, string>("job");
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
    return { ...this.look(), nonce: this.#outside.nonce() };
  }
  async readAsync(): Promise<Sight> {
    const sight = { ...await this.lookAsync(), nonce: this.#outside.nonce() };
    await this.#outside.work();
    return sight;
  }
  change(change: ChangeCommand, ctx: Context): Sight {
    const before = this.read();
    this.#apply(change, before, ctx);
    if (change.deletes) this.#delete(change, this.dump() as Entry[], ctx);
    return endOf(change, before);
  }
  async changeAsync(change: ChangeCommand, ctx: Context): Promise<Sight> {
    const before = { ...await this.lookAsync(), nonce: this.#outside.nonce() };
    this.#apply(change, before, ctx);
    if (change.deletes) this.#delete(change, await this.dump(), ctx);
    await this.#outside.work();
    return endOf(change, before);
  }
  told({ id, isFlaky }: { id: string; isFlaky?: boolean }, ctx: Context): void {
    this.append({ id, nonce: 0, now: ctx.now });
    if (isFlaky) this.#outside.failOnce(id);
  }
  async toldAsync(message: { id: string }, ctx: Context): Promise<void> {
    this.told(message, ctx);
    await this.#outside.work();
  }
  fired(message: { id: string }, ctx: Context): void {
    this.told(message, ctx);
  }
  async firedAsync(message: { id: string }, ctx: Context): Promise<void> {
    await this.toldAsync(message, ctx);
  }
  ended({ outcome }: Ended<string>, ctx: Context): void {
    this.told({ id: outcome.ok ? `${outcome.value}.reply` : `failure ${outcome.error}` }, ctx);
  }

  #apply({ id, kind, tells, timer, start, tellsMemory }: ChangeCommand, { nonce }: Sight, ctx: Context): void {
    this.append({ id, nonce, now: ctx.now });
    for (const [index, { kind, key, isAsync, isFlaky }] of tells.entries()) {
      ctx.tell(KINDS[kind], key, { type: isAsync ? "toldAsync" : "told", id: `${id}.tell${index}`, isFlaky });
    }
    if (timer !== undefined) {
      const type = timer.isAsync ? "firedAsync" : "fired";
      if (timer.ms === null) ctx.cancelLater(type, timer.name);
      else ctx.runLater(timer.ms, { type, id: `${id}.timer` }, { name: timer.name });
    }
    const input = { id, kind, key: ctx.key };
    if (start === "by key") ctx.start(Jobs, id, input);
    if (start === "with reply") ctx.start(Jobs, { input, reply: "ended" as never });
    if (tellsMemory) ctx.tell(Sinks, ctx.key, { type: "note", id });
  }

  #delete(place: Place, log: readonly Entry[], ctx: Context): void {
    ctx.tell(Archives, nameOf(place), { type: "keep", log: log.map((entry) => ({ ...entry })) });
    ctx.delete();
  }
}

function endOf({ id, fate }: ChangeCommand, before: Sight): Sight {
  const end = before.length % 2 === 1 ? fate.replace(" if odd", "") : fate;
  if (end === "throw") throw new Error(`As asked ${JSON.stringify(before)}`);
  if (end === "reject") throw new Rejection("No", before);
  return { length: before.length + 1, last: id, nonce: before.nonce };
}

/** The state of the actors that keep their log as events. */
export class Journal {
  count = 0;
  log: Entry[] = [];

  added({ id, nonce, now }: Entry): void {
    this.count = this.log.push({ id, nonce, now });
  }
}

class Plain extends Logger<{ count: number; log: Entry[] }> {
  dump(): readonly Entry[] {
    return this.state.log;
  }
  protected append(entry: Entry): void {
    this.state.count = this.state.log.push(entry);
  }
  protected look(): LogEnd {
    return { length: this.state.count, last: this.state.log.at(-1)?.id ?? "" };
  }
}

class Sourced extends Logger<Journal> {
  dump(): readonly Entry[] {
    return this.state.log;
  }
  protected append(entry: Entry): void {
    this.persist({ type: "added", ...entry });
  }
  protected look(): LogEnd {
    return { length: this.state.count, last: this.state.log.at(-1)?.id ?? "" };
  }
}

class Rows extends Logger<{ count: number }> {
  readonly #log = new Collection<number, Entry>(this, "log");

  async dump(): Promise<readonly Entry[]> {
    return (await this.#log.read({ limit: 10_000 })).map(([, entry]) => entry);
  }
  protected append(entry: Entry): void {
    this.#log.set(++this.state.count, entry);
  }
  protected look(): LogEnd {
    return { length: this.#log.size, last: this.#log.get(this.state.count)?.id ?? "" };
  }
  protected override async lookAsync(): Promise<LogEnd> {
    return { length: await this.#log.count(), last: (await this.#log.read(this.state.count))?.id ?? "" };
  }
}

class Sink extends Actor<Note> {
  readonly #outside: Outside;

  constructor(outside: Outside) {
    super();
    this.#outside = outside;
  }
  note({ id }: Note): void {
    this.#outside.sink(id);
  }
}

/** Hosts all kinds. Each release adds a migration that changes nothing. */
export function hostActors(entities: Entities, outside: Outside, how: { idleTimeout: number; release: number }): void {
  const options = { idleTimeout: how.idleTimeout, migrations: Array(how.release).fill({ keepsIndexes: true }) };
  const indexed = { ...options, indexes: { byCount: ["count"] } } as never;
  entities.host(KINDS.plain, () => new Plain({ count: 0, log: [] }, outside) as never, indexed);
  entities.host(KINDS.events, () => new Sourced(new Journal(), outside) as never, options);
  entities.host(KINDS.rows, () => new Rows({ count: 0 }, outside) as never, options);
  entities.host(Archives, () => new Archive({ lives: [] }));
  entities.hostInMemory(Sinks, () => new Sink(outside));
  // With `rerun`, a start that took effect twice would run twice.
  entities.host(Jobs, async ({ id, kind, key }, { tell }) => {
    await tell(KINDS[kind], key, { type: "told", id: `${id}.job` });
    return id;
  }, { strict: true, rerun: "wait" });
  entities.project("copy", KINDS.events, Journal, (events) => {
    for (const [key, own] of Map.groupBy(events, ({ key }) => key)) {
      outside.project(key, own.map(({ event }) => (event as Entry).id));
    }
  });
}
