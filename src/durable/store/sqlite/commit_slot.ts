/**
 * A shortcut to the store's thread for commits that follow each other closely. A message there and back takes about as
 * long as a commit on a fast disk. So after a commit the thread waits briefly for the next one in shared memory.
 *
 * Everything else goes by messages: other requests, large commits, and the outcome of a commit that was not stored.
 * @module
 */

/** The largest commit that fits: some hundred turns. For larger ones the time of a message does not matter. */
const SLOT_BYTES = 131_072;

/** The memory that both threads share. Each `Int32Array` is one word. Ids of requests wrap around at 32 bits. */
export interface SlotMemory {
  /** 0 while the thread does not wait here, -1 while it does, and then the length of the commit in `bytes`. */
  readonly state: Int32Array;
  /** The id of the last request that was sent as a message. */
  readonly posted: Int32Array;
  /** The id of the last commit from the slot that was stored. */
  readonly stored: Int32Array;
  readonly bytes: Uint8Array;
}

/** The store's side of the slot. */
export class CommitSlot {
  readonly memory: SlotMemory;
  readonly #encoder = new TextEncoder();
  readonly #onStored: (id: number) => void;
  #pendingId: number | undefined;
  #isClosed = false;

  /** Creates the memory. `onStored` gets the id of each commit that was stored by way of the slot. */
  constructor(onStored: (id: number) => void) {
    const word = () => new Int32Array(new SharedArrayBuffer(4));
    const bytes = new Uint8Array(new SharedArrayBuffer(SLOT_BYTES));
    this.memory = { state: word(), posted: word(), stored: word(), bytes };
    this.#onStored = onStored;
    this.#watch();
  }

  /** Hands a commit over if it fits and the thread is waiting. No other request may be unanswered. */
  offer(id: number, text: string): boolean {
    const { state, bytes } = this.memory;
    if (text === "" || text.length > SLOT_BYTES || Atomics.load(state, 0) !== -1) return false;
    const { read, written } = this.#encoder.encodeInto(text, bytes);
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

  /** Reports a commit that has been stored. Call it before handling a message, so that answers keep their order. */
  poll(): void {
    const id = this.#pendingId;
    if (id === undefined || Atomics.load(this.memory.stored, 0) !== (id | 0)) return;
    this.#pendingId = undefined;
    this.#onStored(id);
  }

  /** Stops waiting for the thread. */
  close(): void {
    this.#isClosed = true;
    Atomics.notify(this.memory.stored, 0);
  }

  async #watch(): Promise<void> {
    const { stored } = this.memory;
    while (!this.#isClosed) {
      const seen = Atomics.load(stored, 0);
      this.poll();
      await Atomics.waitAsync(stored, 0, seen).value;
    }
  }
}

/**
 * The side of the thread, after it has answered the message `lastId`: runs commits from the slot until none comes in
 * time, or a message does. `commit` returns whether it was stored, and otherwise answers with a message itself.
 */
export function serveSlot(
  { state, posted, stored, bytes }: SlotMemory,
  lastId: number,
  commit: (id: number, text: string) => boolean,
): void {
  /** The thread sleeps meanwhile, and a message ends the wait at once. */
  const WAIT_MS = 5;
  const decoder = new TextDecoder();
  Atomics.store(state, 0, -1);
  // Request ids are consecutive, and any message ends this loop, so the thread can count the ids itself.
  for (let id = lastId + 1;; id++) {
    // The state is set before this check, and `interrupt` does the opposite, so no message is missed.
    if (Atomics.load(posted, 0) === (lastId | 0)) Atomics.wait(state, 0, -1, WAIT_MS);
    const length = Atomics.exchange(state, 0, 0);
    if (length <= 0 || !commit(id, decoder.decode(bytes.slice(0, length)))) return;
    Atomics.store(state, 0, -1);
    Atomics.store(stored, 0, id);
    Atomics.notify(stored, 0);
  }
}
