/**
 * The actors of the programs. They are written as for one process, and do not know where their callers are.
 * @module
 */

import {
  type AddrOf,
  ask,
  type ContextOf,
  LateReply,
  MethodActor,
  Rejection,
  replyStream,
  SupervisorStrategy,
  tell,
  type Terminated,
} from "@cinema/cinema";
import { drain, type Drained, streamOf } from "./observe.ts";

/** The Egg of "Two short programs". */
export class Egg extends MethodActor {
  boil({ ms }: { ms: number }, ctx: ContextOf<Egg>): void {
    ctx.runLater(ms, { type: "ring" });
  }
  ring(_: object, ctx: ContextOf<Egg>): void {
    ctx.stop();
  }
}

/** The Cook of "Two short programs". */
export class Cook extends MethodActor {
  order(_: object, ctx: ContextOf<Cook>): AddrOf<Egg> {
    return ctx.spawnChild(() => new Egg());
  }
  async boiled(_: object, ctx: ContextOf<Cook>): Promise<AddrOf<Egg>> {
    const egg = this.order({}, ctx);
    await Promise.all([tell(egg).ring(), egg.closed]);
    return egg;
  }
  owns({ egg }: { egg: AddrOf<Egg> }, ctx: ContextOf<Cook>): boolean {
    return ctx.children.includes(egg);
  }
  quit(_: object, ctx: ContextOf<Cook>): void {
    ctx.stop();
  }
}

/** Keeps a list of lines, to which it adds the end of each actor that it follows. */
export class Journal extends MethodActor {
  readonly #lines: string[] = [];
  #reader: { count: number; reply: LateReply<string[]> } | undefined;

  add({ line }: { line: string }): number {
    if (line === "") throw new Rejection("The line is empty");
    if (line === "poison") throw new RangeError("The line is poisoned");
    this.#lines.push(line);
    this.#answer();
    return this.#lines.length;
  }
  /** Replies as soon as there are `count` lines. */
  lines({ count }: { count: number }): LateReply<string[]> {
    const reply = new LateReply<string[]>();
    this.#reader = { count, reply };
    this.#answer();
    return reply;
  }
  /** Takes no other message until `gate` has ended. */
  async pause({ gate }: { gate: ReadableStream<string> }): Promise<void> {
    await drain(gate);
  }
  read({ lines }: { lines: ReadableStream<string> }, ctx: ContextOf<Journal>): void {
    ctx.addStream(lines, { item: (line) => this.add({ line }), finished: () => this.add({ line: "finished" }) });
  }
  follow({ other }: { other: AddrOf<Journal> }, ctx: ContextOf<Journal>): void {
    ctx.watch(other);
  }
  /** Tells another journal some lines, and ends. */
  async bequeath({ heir, lines }: { heir: AddrOf<Journal>; lines: string[] }, ctx: ContextOf<Journal>): Promise<void> {
    for (const line of lines) await tell(heir).add({ line });
    ctx.stop();
  }
  /** Tells another journal a line, without waiting for room in its mailbox. */
  forward({ to, line }: { to: AddrOf<Journal>; line: string }): void {
    tell(to).add({ line });
  }
  child(
    { restarts = 0, capacity = 256 }: { restarts?: number; capacity?: number },
    ctx: ContextOf<Journal>,
  ): AddrOf<Journal> {
    const strategy = restarts > 0 ? SupervisorStrategy.restart(restarts, Infinity) : SupervisorStrategy.stop;
    return ctx.spawnChild(() => new Journal(), { strategy, capacity });
  }
  quit(_: object, ctx: ContextOf<Journal>): void {
    ctx.stop();
  }
  override terminated({ reason }: Terminated): void {
    this.add({ line: reason });
  }
  #answer(): void {
    if (this.#reader === undefined || this.#lines.length < this.#reader.count) return;
    this.#reader.reply.resolve([...this.#lines]);
    this.#reader = undefined;
  }
}

/** Keeps its subscribers in a Set, and tells the others when one has ended. */
export class Topic extends MethodActor {
  readonly #readers = new Set<AddrOf<Journal>>();

  subscribe({ reader }: { reader: AddrOf<Journal> }, ctx: ContextOf<Topic>): number {
    ctx.watch(reader);
    return this.#readers.add(reader).size;
  }
  async publish({ line }: { line: string }): Promise<void> {
    for (const reader of this.#readers) await ask(reader).add({ line });
  }
  readers(): Set<AddrOf<Journal>> {
    return new Set(this.#readers);
  }
  override async terminated({ addr, reason }: Terminated): Promise<void> {
    if (this.#readers.delete(addr as AddrOf<Journal>)) await this.publish({ line: `a reader has ${reason}` });
  }
}

/** The News of the manual. */
export class News extends MethodActor {
  readonly #readers = new Set<ReadableStreamDefaultController<string>>();

  subscribe(): ReadableStream<string> {
    let reader: ReadableStreamDefaultController<string>;
    return new ReadableStream<string>(
      {
        start: (controller) => void this.#readers.add(reader = controller),
        cancel: () => void this.#readers.delete(reader),
      },
      { highWaterMark: 16 },
    );
  }
  publish({ headline }: { headline: string }): void {
    for (const reader of this.#readers) {
      if (reader.desiredSize! > 0) reader.enqueue(headline);
      else {
        this.#readers.delete(reader);
        reader.error(new Error("Too slow"));
      }
    }
  }
  quit(_: object, ctx: ContextOf<News>): void {
    ctx.stop();
  }
  override stopped(): void {
    for (const reader of this.#readers) reader.close();
  }
}

/** The Report of the manual. */
export class Report extends MethodActor {
  readonly #rows = ["north\n", "south\n"];
  row({ index }: { index: number }): string | undefined {
    return this.#rows[index];
  }
  download(_: object, ctx: ContextOf<Report>): ReadableStream<string> {
    return replyStream(ctx, async function* (signal) {
      for (let index = 0;; index++) {
        const row = await ask(ctx.address).row({ index }, { signal });
        if (row === undefined) return;
        yield row;
      }
    });
  }
}

/** Answers with a greeting, and then fails or waits for the end of its stream. */
export class Chat extends MethodActor {
  readonly #released = Promise.withResolvers<string>();

  answer({ fails = false }: { fails?: boolean }, ctx: ContextOf<Chat>): ReadableStream<string> {
    const { resolve } = this.#released;
    return replyStream(ctx, async function* (signal) {
      try {
        yield "Hello";
        if (fails) throw new Rejection("No credit");
        await new Promise((aborted) => signal.addEventListener("abort", aborted));
      } finally {
        resolve(signal.reason?.name);
      }
    });
  }
  /** Waits until the first answer has ended, and names the reason of its signal. */
  released(): Promise<string> {
    return this.#released.promise;
  }
  quit(_: object, ctx: ContextOf<Chat>): void {
    ctx.stop();
  }
}

/** Makes and reads streams. */
export class Files extends MethodActor {
  readonly #cancellation = Promise.withResolvers<unknown>();
  #pulledBytes = 0;

  rows({ ending }: { ending: "rejection" | "bug" }): ReadableStream<string> {
    return streamOf(["a", "b"], ending === "bug" ? new RangeError("No such row") : new Rejection("Access has expired"));
  }
  endless(): ReadableStream<Uint8Array> {
    return new ReadableStream({
      pull: (controller) => {
        this.#pulledBytes += 65_536;
        controller.enqueue(new Uint8Array(65_536));
      },
    });
  }
  pulledBytes(): number {
    return this.#pulledBytes;
  }
  idle(): ReadableStream<string> {
    return new ReadableStream({ cancel: this.#cancellation.resolve });
  }
  /** Waits until the idle stream is cancelled, and describes the reason. */
  async cancellation(): Promise<{ isError: boolean; text: string }> {
    const reason = await this.#cancellation.promise;
    return reason instanceof Error ? { isError: true, text: reason.message } : { isError: false, text: `${reason}` };
  }
  collect({ lines }: { lines: ReadableStream<string> }): Promise<Drained<string>> {
    return drain(lines);
  }
  copy({ file }: { file: ReadableStream<Uint8Array> }): { copy: ReadableStream<Uint8Array> } {
    return { copy: file.pipeThrough(new TransformStream()) };
  }
  eggs({ count }: { count: number }, ctx: ContextOf<Files>): ReadableStream<AddrOf<Egg>> {
    return streamOf(Array.from({ length: count }, () => ctx.spawnChild(() => new Egg())));
  }
}

/** Returns what it is given. */
export class Mirror extends MethodActor {
  reflect({ value }: { value: unknown }): unknown {
    return value;
  }
}
