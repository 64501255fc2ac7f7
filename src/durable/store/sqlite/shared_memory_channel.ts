/**
 * A shortcut to the store's thread for commits and reads that follow each other closely. A message there and back takes
 * about as long as a commit on a fast disk. So after a commit or a read, the thread waits briefly for the next
 * one in shared memory.
 *
 * Everything else goes by messages: other requests, those that overlap, large requests and results, and failures.
 * @module
 */

/** The largest request that fits: some hundred turns. For larger ones the time of a message does not matter. */
const CHANNEL_BYTES = 131_072;

/** The most characters of a result. The channel takes it as JSON, which for larger ones costs more than a message. */
const RESULT_LENGTH_MAX = 8_192;

/** The requests that can take the channel. The argument of each is a text. */
export const CHANNEL_REQUESTS: readonly string[] = ["write", "read"];

/** The memory that both threads share. Each `Int32Array` is one word. Ids of requests wrap around at 32 bits. */
export interface ChannelMemory {
  /** 0 while the thread does not wait here, -1 while it does, and then the length of the request in `bytes`. */
  readonly state: Int32Array;
  /** The index of the request in `CHANNEL_REQUESTS`. */
  readonly request: Int32Array;
  /** The id of the last request that was sent as a message. */
  readonly posted: Int32Array;
  /** The id of the last request that was answered here, and the length of its result in `bytes`. */
  readonly answered: Int32Array;
  readonly resultLength: Int32Array;
  readonly bytes: Uint8Array;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The store's side of the channel through which requests reach its thread in shared memory. */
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

  /** Hands a request over if it fits and the thread is waiting. No other request may be unanswered. */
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

  /** A request was sent as a message: the thread must return to its event loop. */
  interrupt(id: number): void {
    const { state, posted } = this.memory;
    Atomics.store(posted, 0, id);
    if (Atomics.compareExchange(state, 0, -1, 0) === -1) Atomics.notify(state, 0);
  }

  /** Reports a result that has come. Call it before handling a message, so that answers keep their order. */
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

/** What the thread does with a request from the channel. */
export interface ChannelServer {
  /** Returns the result of a request, or throws. */
  perform(name: string, argument: string): unknown;
  /** Answer with a message. */
  reply(id: number, result: unknown): void;
  fail(id: number, error: unknown): void;
}

/**
 * The side of the thread, after it has answered the message `lastId`: runs requests from the channel until none comes
 * in time, or a message comes or goes.
 */
export function serveChannel(memory: ChannelMemory, lastId: number, { perform, reply, fail }: ChannelServer): void {
  /** The thread sleeps meanwhile, and a message ends the wait at once. */
  const WAIT_MS = 5;
  const { state, request, posted, answered, resultLength, bytes } = memory;
  Atomics.store(state, 0, -1);
  // Request ids are consecutive, and any message ends this loop, so the thread can count the ids itself.
  for (let id = lastId + 1;; id++) {
    // The state is set before this check, and `interrupt` does the opposite, so no message is missed.
    if (Atomics.load(posted, 0) === (lastId | 0)) Atomics.wait(state, 0, -1, WAIT_MS);
    const length = Atomics.exchange(state, 0, 0);
    if (length <= 0) return;
    try {
      const result = perform(CHANNEL_REQUESTS[request[0]!]!, textIn(bytes, length));
      if (lengthOf(result) > RESULT_LENGTH_MAX) return reply(id, result);
      // JSON takes at most six bytes for a character, so it fits.
      resultLength[0] = result === undefined ? 0 : encoder.encodeInto(JSON.stringify(result), bytes).written;
    } catch (error) {
      return fail(id, error);
    }
    Atomics.store(state, 0, -1);
    Atomics.store(answered, 0, id);
    Atomics.notify(answered, 0);
  }
}

/** Not every runtime decodes shared memory, so it is copied first. */
function textIn(bytes: Uint8Array, length: number): string {
  return decoder.decode(bytes.slice(0, length));
}

/** The characters of the texts in a result, and one more for each of its parts. */
function lengthOf(result: unknown): number {
  if (Array.isArray(result)) return result.reduce((sum, part) => sum + lengthOf(part), 1);
  return typeof result === "string" ? result.length + 1 : 1;
}
