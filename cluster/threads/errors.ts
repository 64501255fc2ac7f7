/**
 * The error of threads.
 * @module
 */

import { brand, CinemaError } from "../../src/spi.ts";

/**
 * What became of a thread:
 *
 * - `"error"`: its module did not load, its setup threw, or nobody caught an error in it; `cause` is a copy of that;
 * - `"out-of-memory"`: its heap has reached `heapMbMax`;
 * - `"exited"`: it has ended itself, as with `Deno.exit()`;
 * - `"terminated"`: `threads.terminate()` was called;
 * - `"blocked"`: its event loop did not run for `blockedTimeout` ms;
 * - `"timeout"`: it did not start, or shut down, in time.
 */
export type ThreadErrorCode = "error" | "out-of-memory" | "exited" | "terminated" | "blocked" | "timeout";

/**
 * A thread has failed. `Threads.start` rejects with it; later it comes in a `failed` event.
 *
 * @example
 * ```ts
 * import { ThreadError, threadModule, Threads } from "@cinema/cinema/threads";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * const Missing = threadModule("file:///missing.ts", () => {});
 * const error = await assertRejects(() => Threads.start(Missing, { count: 1 }), ThreadError);
 * assertEquals([error.thread, error.code], ["thread-1", "error"]);
 * ```
 */
export class ThreadError extends CinemaError {
  static {
    brand(this, "ThreadError");
  }

  /** The name of the class. */
  override name = "ThreadError";
  /** The id of the thread, which is also that of its node. */
  readonly thread: string;
  /** What became of it. */
  readonly code: ThreadErrorCode;

  /** Creates the error; the threads do. */
  constructor(message: string, options: ErrorOptions & { readonly thread: string; readonly code: ThreadErrorCode }) {
    super(message, options);
    this.thread = options.thread;
    this.code = options.code;
  }
}
