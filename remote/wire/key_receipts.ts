/**
 * The server's side of flow control for calls by key. `key_windows.ts` explains it, and has the client's side.
 * @module
 */

import { weightOfCall } from "./batch.ts";
import type { WireEnvelope } from "./envelope.ts";
import type { FrameWriter } from "./frame_writer.ts";

/** A call by key, as far as its receipt depends on it. */
export interface ReadCall {
  readonly envelope: Pick<WireEnvelope, "targetActor" | "key" | "wantsReceipt">;
  /** The length of its text. */
  readonly size: number;
  /** A call is `"waiting"` once a receipt has named its key as full. */
  stage: "read" | "waiting" | "accepted";
}

/** A key whose calls wait for its mailbox. */
interface FullKey {
  readonly targetActor: string;
  readonly key: string;
  /** The calls that wait, oldest first, each with its position among all that have waited. */
  readonly waiting: Map<ReadCall, number>;
  /** How many have waited. */
  joined: number;
  /** The weight of those that wait. */
  bytes: number;
}

/** Tells a client which of its calls were read, and which keys are full. It has no state for other keys. */
export class KeyReceipts {
  /** Whether the next write must have a receipt. Otherwise it may wait for the delayed grants. */
  isDue = false;
  readonly #writer: FrameWriter;
  /** The calls that were read since the last receipt. */
  #unreported: ReadCall[] = [];
  #reported = 0;
  /** By service and key. */
  readonly #fullKeys: Map<string, FullKey> = new Map();
  /** The keys whose counts have changed since the last receipt. */
  readonly #changed: Set<FullKey> = new Set();

  constructor(writer: FrameWriter) {
    this.#writer = writer;
  }

  /** Counts a call that was read. Returns whether it is the first since the last receipt. */
  read(call: ReadCall): boolean {
    return this.#unreported.push(call) === 1;
  }

  /** Counts a call that its mailbox has accepted, or that has failed. */
  accept(call: ReadCall): void {
    if (call.stage === "waiting") this.#countWaiting(call, -1);
    this.isDue ||= call.stage === "waiting" || call.envelope.wantsReceipt;
    call.stage = "accepted";
  }

  /** Reports the changes of full keys, and then all calls as read. Returns whether there was anything to report. */
  write(): boolean {
    const calls = this.#unreported;
    this.isDue = false;
    if (calls.length === 0 && this.#changed.size === 0) return false;
    for (const call of calls) {
      if (call.stage === "accepted") continue;
      call.stage = "waiting";
      this.#countWaiting(call, 1);
    }
    for (const { targetActor, key, waiting, joined, bytes } of this.#changed) {
      const [oldest = joined] = waiting.values();
      const credit = { accepted: joined - oldest - waiting.size, messages: waiting.size, bytes };
      this.#writer.append({ control: "full", targetActor, key, credit });
      if (waiting.size === 0) this.#fullKeys.delete(`${targetActor} ${key}`);
    }
    this.#changed.clear();
    this.#unreported = [];
    this.#reported += calls.length;
    this.#writer.append({ control: "read", credit: { accepted: this.#reported, messages: 0, bytes: 0 } });
    return true;
  }

  #countWaiting(call: ReadCall, change: 1 | -1): void {
    const { targetActor, key } = call.envelope;
    const name = `${targetActor} ${key}`;
    const full = this.#fullKeys.get(name) ?? { targetActor, key, waiting: new Map(), joined: 0, bytes: 0 };
    if (change === 1) full.waiting.set(call, full.joined++);
    else full.waiting.delete(call);
    full.bytes += change * weightOfCall(call.size, key);
    this.#fullKeys.set(name, full);
    this.#changed.add(full);
  }
}
