/**
 * What a gateway reads from one socket: joins the parts of frames, and keeps count of their size and their rate.
 * @module
 */

import type { Clock } from "../spi.ts";
import { PART_LENGTH } from "./browser/wire.ts";
import { isLonger } from "./frames.ts";
import { type GatewayLimits, WAIT_MS } from "./limits.ts";

/** The direction from the page to the gateway. */
export class Uplink {
  readonly #limits: GatewayLimits;
  readonly #clock: Clock;
  /** The frame that has arrived in part. */
  #begun: { text: string; parts: number; readonly at: number } | undefined;
  /** How many frames the client may send at once, as of `#heardAt`. */
  #allowance = 0;
  #heardAt = -Infinity;
  /** The characters that have arrived since the last receipt was due. */
  #unconfirmed = 0;

  constructor(limits: GatewayLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
  }

  /** Keeps a part, or the empty one that announces a frame. Returns false if its frame is too large. */
  addPart(part: string): boolean {
    const begun = this.#begun ??= { text: "", parts: 0, at: this.#clock.now() };
    begun.text += part;
    const { frameBytes } = this.#limits;
    return begun.text.length <= frameBytes && ++begun.parts <= 1 + Math.ceil(frameBytes / PART_LENGTH);
  }

  /** The frame that a message ends; undefined if that is too large. */
  frameOf(message: string): string | undefined {
    const text = this.#begun === undefined ? message : this.#begun.text + message;
    return isLonger(text, this.#limits.frameBytes) ? undefined : text;
  }

  /** Counts the frame that has just ended. Returns false if the client sends too many. */
  admit(): boolean {
    const { framesPerSecond } = this.#limits;
    const now = this.#clock.now();
    const earnedIn = (ms: number) => ms * framesPerSecond / 1_000;
    // The frames that were sent while a long one was on its way arrive right behind it, all at once.
    const most = framesPerSecond + earnedIn(Math.min(now - (this.#begun?.at ?? now), WAIT_MS));
    this.#allowance = Math.max(this.#allowance, Math.min(this.#allowance + earnedIn(now - this.#heardAt), most)) - 1;
    this.#heardAt = now;
    this.#begun = undefined;
    return this.#allowance >= 0;
  }

  /** Counts characters that have arrived, and returns how many receipts are due for them. */
  receiptsFor(length: number): number {
    const total = this.#unconfirmed + length;
    this.#unconfirmed = total % PART_LENGTH;
    return Math.floor(total / PART_LENGTH);
  }
}
