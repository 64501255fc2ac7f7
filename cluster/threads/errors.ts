/**
 * The error that reports a failed thread.
 * @module
 */

import { brand, CinemaError } from "../../src/actor/spi.ts";

/**
 * Why a thread failed:
 *
 * - `"error"`: its module did not load, its setup threw, or an error was uncaught; `cause` is a copy of the error;
 * - `"out-of-memory"`: its heap has reached `heapMbMax`;
 * - `"exited"`: it has ended itself, as with `Deno.exit()`;
 * - `"terminated"`: `threads.terminate()` was called;
 * - `"blocked"`: its event loop did not run for `blockedTimeout` milliseconds;
 * - `"timeout"`: it did not start, or shut down, in time.
 */
export type ThreadErrorCode = "error" | "out-of-memory" | "exited" | "terminated" | "blocked" | "timeout";

/**
 * The error of a failed worker thread. During startup `Threads.start` rejects with this error; later it arrives in a
 * `failed` event.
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
  /** Why the thread failed. */
  readonly code: ThreadErrorCode;

  /** Creates the error. Applications do not need to call this. */
  constructor(message: string, options: ErrorOptions & { readonly thread: string; readonly code: ThreadErrorCode }) {
    super(message, options);
    this.thread = options.thread;
    this.code = options.code;
  }
}
