/**
 * The server's side of flow control for calls by key. `key_windows.ts` explains it, and has the client's side.
 * @module
 */

import type { WireEnvelope } from "./envelope.ts";
import type { FrameWriter } from "./frame_writer.ts";

/** A call by key, as far as its receipt depends on it. */
export interface ReadCall {
  readonly envelope: Pick<WireEnvelope, "targetActor" | "key" | "wantsReceipt">;
  /** A call is `"waiting"` once a receipt has named its key as full. */
  stage: "read" | "waiting" | "accepted";
}

/** Tells a client which of its calls were read, and which keys are full. It has no state for other keys. */
export class KeyReceipts {
  /** Whether the next write must have a receipt. Otherwise it may wait for the delayed grants. */
  isDue = false;
  readonly #writer: FrameWriter;
  /** The calls that were read since the last receipt. */
  #unreported: ReadCall[] = [];
  #reported = 0;
  /** How many calls wait for each full key, by service and key. */
  readonly #waitingCounts: Map<string, number> = new Map();

  constructor(writer: FrameWriter) {
    this.#writer = writer;
  }

  /** Counts a call that was read. Returns whether it is the first since the last receipt. */
  read(call: ReadCall): boolean {
    return this.#unreported.push(call) === 1;
  }

  /** Counts a call that its mailbox has accepted, or that has failed. Returns whether there is something to write. */
  accept(call: ReadCall): boolean {
    const wasWaiting = call.stage === "waiting";
    call.stage = "accepted";
    if (wasWaiting) return this.#countWaiting(call, -1);
    this.isDue ||= call.envelope.wantsReceipt;
    return this.isDue;
  }

  /** Names the keys that have become full, and then reports all calls as read. Returns whether there were any. */
  write(): boolean {
    const calls = this.#unreported;
    if (calls.length === 0) return false;
    for (const call of calls) {
      if (call.stage === "accepted") continue;
      call.stage = "waiting";
      this.#countWaiting(call, 1);
    }
    this.#unreported = [];
    this.#reported += calls.length;
    this.isDue = false;
    this.#writer.append({ control: "read", credit: { accepted: this.#reported, messages: 0, bytes: 0 } });
    return true;
  }

  /** Tells the client if this change makes the key full, or gives it room. Returns whether it does. */
  #countWaiting({ envelope: { targetActor, key } }: ReadCall, change: 1 | -1): boolean {
    const name = `${targetActor} ${key}`;
    const before = this.#waitingCounts.get(name) ?? 0;
    const after = before + change;
    if (after === 0) this.#waitingCounts.delete(name);
    else this.#waitingCounts.set(name, after);
    if (before > 0 && after > 0) return false;
    this.#writer.append({ control: after > 0 ? "full" : "room", targetActor, key });
    return true;
  }
}
