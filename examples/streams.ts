/**
 * Streams: a download is decoded, split into lines and fed to an actor, no faster than the actor handles them.
 *
 * Run it, without any permission:
 *
 *     deno run examples/streams.ts
 *
 * It prints:
 *
 *     addStream: 3 apples
 *     addStream: 4 pears
 *     addStream: 5 plüms 🍑
 *     addStream: the end after 3 lines
 *     pipeTo: 12 pieces of fruit
 *     backpressure: 20 lines handled, never more than 10 ahead: true
 *
 * @module
 */

import { ActorSystem, ask, type ContextOf, MailboxClosedError, MethodActor } from "@cinema/cinema";
import { TextLineStream } from "@std/streams";

/** Like `(await fetch(url)).body`: chunks of bytes that may split a line, or even a character. */
function download(): ReadableStream<Uint8Array<ArrayBuffer>> {
  const bytes = new TextEncoder().encode("3 apples\n4 pears\n5 plüms 🍑\n");
  const starts = Array.from({ length: Math.ceil(bytes.length / 5) }, (_, i) => i * 5);
  return ReadableStream.from(starts.map((start) => bytes.slice(start, start + 5)));
}

function linesOf(bytes: ReadableStream<Uint8Array<ArrayBuffer>>): ReadableStream<string> {
  return bytes.pipeThrough(new TextDecoderStream()).pipeThrough(new TextLineStream());
}

/** Attaches a stream to itself. Each item is a turn of the actor, and the stream ends with the actor. */
class Printer extends MethodActor {
  #lines = 0;

  override started(ctx: ContextOf<Printer>): void {
    ctx.addStream(linesOf(download()), {
      item: (line) => {
        this.#lines++;
        console.log(`addStream: ${line}`);
      },
      finished: () => {
        console.log(`addStream: the end after ${this.#lines} lines`);
        ctx.stop();
      },
    });
  }
}

/** Knows nothing about streams. Other code pipes one into its mailbox. */
class Adder extends MethodActor {
  #total = 0;

  line({ text }: { text: string }): void {
    this.#total += Number.parseInt(text);
  }

  total(): number {
    return this.#total;
  }
}

/** The message that calls `line({ text })`. */
type Line = { type: "line"; text: string };

/** Turns lines into messages. */
const toMessages = () =>
  new TransformStream<string, Line>({
    transform: (text, controller) => controller.enqueue({ type: "line", text }),
  });

// The last actor of this example stops in the middle of its stream on purpose, so dropped lines are expected.
await using system = new ActorSystem({
  onUnobservedFailure: ({ dropped, error }) => dropped === undefined && console.error(`${error}`),
});
await system.spawn(() => new Printer()).closed;

const adder = system.spawn(() => new Adder());
await linesOf(download()).pipeThrough(toMessages()).pipeTo(adder.writable());
console.log(`pipeTo: ${await ask(adder).total()} pieces of fruit`);

/** Slower than its source: the pipe waits for room in its mailbox, and the source waits for the pipe. */
class Slow extends MethodActor {
  #handled = 0;
  #mostAhead = 0;

  async line(_: object, ctx: ContextOf<Slow>): Promise<void> {
    await new Promise((resolve) => setTimeout(resolve, 1));
    this.#mostAhead = Math.max(this.#mostAhead, read - ++this.#handled);
    if (this.#handled < 20) return;
    console.log(`backpressure: ${this.#handled} lines handled, never more than 10 ahead: ${this.#mostAhead <= 10}`);
    ctx.stop();
  }
}

let read = 0;
// The source is endless, but backpressure keeps it from being read faster than the actor makes room.
const endless = new ReadableStream<Line>({
  pull: (controller) => controller.enqueue({ type: "line", text: `${++read} drops` }),
});
const slow = system.spawn(() => new Slow(), { capacity: 4 });
// When the actor ends, the pipe fails with a MailboxClosedError and cancels the source.
await endless.pipeTo(slow.writable()).catch((error) => {
  if (!(error instanceof MailboxClosedError)) throw error;
});
