/**
 * The actor of `guide/recipes/streams.md` that answers with a file or with a child process's output, for Node.js.
 *
 * Cancelling a `readline` does not close its file, and cancelling a child's output does not end the child. So both are
 * read in a generator, and the file is closed in `finally`, which runs when the reader leaves. The child process also
 * needs the signal, because a generator cannot end while it waits for output.
 *
 * @module
 */

import { spawn } from "node:child_process";
import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";
import { type ContextOf, MethodActor, replyStream } from "@cinema/cinema";

export class Logs extends MethodActor {
  lines(_: object, ctx: ContextOf<Logs>): ReadableStream<string> {
    return replyStream(ctx, async function* () {
      const input = createReadStream("app.log");
      try {
        yield* createInterface({ input, crlfDelay: Infinity });
      } finally {
        input.destroy();
      }
    });
  }
  follow(_: object, ctx: ContextOf<Logs>): ReadableStream<Uint8Array> {
    return replyStream(ctx, async function* (signal) {
      signal = AbortSignal.any([signal, ctx.stopping]); // a drain would wait for this endless stream
      const child = spawn("tail", ["-f", "app.log"], { signal, stdio: ["ignore", "pipe", "ignore"] });
      const ended = new Promise((resolve) => child.on("error", resolve).on("close", resolve));
      yield* child.stdout;
      const result = await ended; // an error, or the exit code
      if (result !== 0) throw new Error("Cannot follow the log", { cause: result });
    });
  }
}
