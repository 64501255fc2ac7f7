// An actor that does what its messages say, and a process that hosts it, for the tests of timers and tells.

import { ActorSystem, type Message, Rejection } from "../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  type DurableEvent,
  Entities,
  type Entity,
  entity,
  type HostOptions,
  type Store,
} from "../../../src/durable/mod.ts";
import { durableStoresOf, type DurableView } from "../../../src/entities/inspection/inspection.ts";
import { ManualClock } from "../../../src/testing/spi.ts";

interface Note extends Message {
  type: "note";
  text: string;
}
interface Act extends Message {
  type: "act";
  n: number;
}
interface Notes extends Message<string[]> {
  type: "notes";
}
export type ScriptedMessage = Note | Act | Notes;
type Context = DurableContext<ScriptedMessage>;

export const Scripts: Entity<ScriptedMessage> = entity<ScriptedMessage>("script");
export const note = (text: string): Note => ({ type: "note", text });

const acts: ((ctx: Context) => void)[] = [];

/** The message that has an actor call a function with its context. */
export const act = (run: (ctx: Context) => void): Act => ({ type: "act", n: acts.push(run) - 1 });

/** Keeps notes. A note that begins with "bug" fails, and one that begins with "no" is rejected. */
export class Scripted extends DurableActor<ScriptedMessage, { notes: string[] }> {
  readonly #tried: (text: string) => void;

  constructor(tried: (text: string) => void = () => {}) {
    super({ notes: [] });
    this.#tried = tried;
  }
  note({ text }: Note): void {
    this.#tried(text);
    if (text.startsWith("bug")) throw new Error(`A ${text}`);
    if (text.startsWith("no")) throw new Rejection(text);
    this.state.notes.push(text);
  }
  act({ n }: Act, ctx: Context): void {
    acts[n]!(ctx);
  }
  notes(): string[] {
    return this.state.notes;
  }
}

/** A simulated process that hosts `Scripted` actors in virtual time. */
export class Process implements AsyncDisposable {
  readonly clock: ManualClock;
  entities!: Entities;
  /** The text of each note that a handler was called with. */
  readonly tried: string[] = [];
  /** What `onUnobservedFailure` got, as `address: message`. */
  readonly failures: string[] = [];
  readonly #system: ActorSystem;

  private constructor(clock: ManualClock) {
    this.clock = clock;
    this.#system = new ActorSystem({
      clock,
      onUnobservedFailure: ({ addr, error }) => this.failures.push(`${addr.id}: ${(error as Error).message}`),
    });
  }

  static async start(
    store: Store,
    clock: ManualClock = new ManualClock(1_000),
    options: HostOptions = {},
  ): Promise<Process> {
    const process = new Process(clock);
    process.entities = await Entities.open(process.#system, { store });
    process.entities.host(Scripts, () => new Scripted((text) => process.tried.push(text)), options);
    return process;
  }

  /** What the observer and telemetry see. */
  get view(): DurableView {
    return durableStoresOf(this.#system).views[0]!;
  }

  /** Moves the time until a promise has settled. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let isOver = false;
    promise.then(() => isOver = true, () => isOver = true);
    for (await this.clock.settle(); !isOver;) await this.clock.advance(5);
    return await promise;
  }

  act(key: string, run: (ctx: Context) => void): Promise<void> {
    return this.run(this.entities.at(Scripts, key).send(act(run)));
  }

  notes(key: string): Promise<string[]> {
    return this.run(this.entities.at(Scripts, key).send({ type: "notes" }, { timeout: Infinity }));
  }

  /** The events from now on that are not about commits. */
  record(): DurableEvent[] {
    const events: DurableEvent[] = [];
    this.entities.events.pipeTo(
      new WritableStream({ write: (event) => void (event.kind !== "committed" && events.push(event as DurableEvent)) }),
    );
    return events;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.run(this.entities.close());
    await this.#system.shutdown();
  }
}
