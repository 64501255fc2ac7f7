/**
 * Frames a broadcast value without copying its text for each client.
 *
 * @module
 */

import { TAGGED } from "../actor/spi.ts";

/** The subset of `string` that is needed to send a frame in parts. */
export interface FrameText {
  readonly length: number;
  slice(start: number, end?: number): string;
}

/**
 * The text of a frame `{"n":…,"name":value}`, as a view over a value text that all clients share. A concatenated string
 * would be flattened, and so copied for each client, when its first part is sliced off.
 */
export class FramedValue implements FrameText {
  readonly length: number;
  readonly #head: string;
  readonly #json: string;

  constructor(n: number, name: string, text: string) {
    const flag = text[0] === TAGGED ? TAGGED : "";
    this.#head = `${flag}{"n":${n},"${name}":`;
    this.#json = text.slice(flag.length);
    this.length = this.#head.length + this.#json.length + "}".length;
  }

  slice(start: number, end: number = this.length): string {
    const { length } = this.#head;
    const json = this.#json.slice(Math.max(0, start - length), Math.max(0, end - length));
    return this.#head.slice(start, end) + json + (end >= this.length ? "}" : "");
  }
}
