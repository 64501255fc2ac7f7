/**
 * A shared-memory fast path to the SQLite thread, for back-to-back commits and reads. A `postMessage` round trip takes
 * about as long as a commit on a fast disk, so after each commit or read the thread briefly waits for the next one in
 * shared memory.
 *
 * Everything else uses `postMessage`: other request types, concurrent requests, large payloads, and failures.
 * @module
 */

/** The buffer size, enough for a few hundred turns. For larger requests the `postMessage` overhead is negligible. */
const CHANNEL_BYTES = 131_072;

/** The size limit for a result in shared memory. For larger ones, JSON encoding costs more than `postMessage`. */
const RESULT_LENGTH_MAX = 8_192;

/** The requests that can be sent through shared memory. Each takes a string argument. */
export const CHANNEL_REQUESTS: readonly string[] = ["write", "read"];

/** The memory that both threads share. Each `Int32Array` is one word. Ids of requests wrap around at 32 bits. */
export interface ChannelMemory {
  /** 0 if the worker is not waiting, -1 if it is waiting, or else the length of the request in `bytes`. */
  readonly state: Int32Array;
  /** The index of the request in `CHANNEL_REQUESTS`. */
  readonly request: Int32Array;
  /** The id of the last request sent with `postMessage`. */
  readonly posted: Int32Array;
  /** The id of the last request completed through shared memory, and the length of its result in `bytes`. */
  readonly answered: Int32Array;
  readonly resultLength: Int32Array;
  readonly bytes: Uint8Array;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The main thread's end of the shared-memory channel to the SQLite worker. */
export class SharedMemoryChannel {
  readonly memory: ChannelMemory;
  readonly #onResult: (id: number, result: unknown) => void;
  #pendingId: number | undefined;
  #isClosed = false;

  /** Creates the memory. `onResult` gets the results that arrive through the channel. */
  constructor(onResult: (id: number, result: unknown) => void) {
    const word = () => new Int32Array(new SharedArrayBuffer(4));
    const bytes = new Uint8Array(new SharedArrayBuffer(CHANNEL_BYTES));
    this.memory = { state: word(), request: word(), posted: word(), answered: word(), resultLength: word(), bytes };
    this.#onResult = onResult;
    this.#watch();
  }

  /** Sends a request if it fits and the worker is waiting, or else returns false. No other request may be in flight. */
  offer(id: number, name: string, argument: unknown): boolean {
    const { state, request, bytes } = this.memory;
    const index = CHANNEL_REQUESTS.indexOf(name);
    const text = typeof argument === "string" ? argument : "";
    if (index === -1 || text === "" || text.length > CHANNEL_BYTES || Atomics.load(state, 0) !== -1) return false;
    request[0] = index;
    const { read, written } = encoder.encodeInto(text, bytes);
    if (read < text.length || Atomics.compareExchange(state, 0, -1, written) !== -1) return false;
    this.#pendingId = id;
    Atomics.notify(state, 0);
    return true;
  }

  /** Wakes the worker so that it returns to its event loop, to receive the request `id` through `postMessage`. */
  interrupt(id: number): void {
    const { state, posted } = this.memory;
    Atomics.store(posted, 0, id);
    if (Atomics.compareExchange(state, 0, -1, 0) === -1) Atomics.notify(state, 0);
  }

  /** Delivers the pending result, if it is ready. Call it before handling a message, to keep replies in order. */
  poll(): void {
    const { answered, resultLength, bytes } = this.memory;
    const id = this.#pendingId;
    if (id === undefined || Atomics.load(answered, 0) !== (id | 0)) return;
    this.#pendingId = undefined;
    this.#onResult(id, resultLength[0] === 0 ? undefined : JSON.parse(textIn(bytes, resultLength[0]!)));
  }

  /** Stops waiting for the thread. */
  close(): void {
    this.#isClosed = true;
    Atomics.notify(this.memory.answered, 0);
  }

  async #watch(): Promise<void> {
    const { answered } = this.memory;
    while (!this.#isClosed) {
      const seen = Atomics.load(answered, 0);
      this.poll();
      await Atomics.waitAsync(answered, 0, seen).value;
    }
  }
}

/** The worker's callbacks for handling requests from shared memory. */
export interface ChannelServer {
  /** Returns the result of a request, or throws. */
  perform(name: string, argument: string): unknown;
  /** Sends a result with `postMessage` instead of through shared memory. */
  reply(id: number, result: unknown): void;
  fail(id: number, error: unknown): void;
}

/**
 * The worker's end of the channel, called after it has replied to the message `lastId`. Serves requests from shared
 * memory until none arrives in time, or either side falls back to `postMessage`.
 */
export function serveChannel(memory: ChannelMemory, lastId: number, { perform, reply, fail }: ChannelServer): void {
  /** How long the worker sleeps while waiting for the next request. A posted message wakes it immediately. */
  const WAIT_MS = 5;
  const { state, request, posted, answered, resultLength, bytes } = memory;
  Atomics.store(state, 0, -1);
  // Request ids are consecutive, and any message ends this loop, so the thread can count the ids itself.
  for (let id = lastId + 1;; id++) {
    // This side writes `state` and then reads `posted`, and `interrupt` does the reverse, so no wakeup is lost.
    if (Atomics.load(posted, 0) === (lastId | 0)) Atomics.wait(state, 0, -1, WAIT_MS);
    const length = Atomics.exchange(state, 0, 0);
    if (length <= 0) return;
    try {
      const result = perform(CHANNEL_REQUESTS[request[0]!]!, textIn(bytes, length));
      if (lengthOf(result) > RESULT_LENGTH_MAX) return reply(id, result);
      // JSON takes at most six bytes per character, so a result within the limit fits in the buffer.
      resultLength[0] = result === undefined ? 0 : encoder.encodeInto(JSON.stringify(result), bytes).written;
    } catch (error) {
      return fail(id, error);
    }
    Atomics.store(state, 0, -1);
    Atomics.store(answered, 0, id);
    Atomics.notify(answered, 0);
  }
}

/** Decodes text from shared memory. The bytes are copied first, because not every runtime can decode shared memory. */
function textIn(bytes: Uint8Array, length: number): string {
  return decoder.decode(bytes.slice(0, length));
}

/** Estimates a result's size: the total length of its strings, plus one per element. */
function lengthOf(result: unknown): number {
  if (Array.isArray(result)) return result.reduce((sum, part) => sum + lengthOf(part), 1);
  return typeof result === "string" ? result.length + 1 : 1;
}
