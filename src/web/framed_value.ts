/**
 * A frame around a value that many pages get.
 * @module
 */

import { TAGGED } from "../spi.ts";

/** As much of a string as is needed to send it in parts. */
export interface FrameText {
  readonly length: number;
  slice(start: number, end?: number): string;
}

/**
 * The text of a frame with one field besides its number. It refers to the text of its value, which all pages share. A
 * joined string would be copied whole for each page as soon as its first part is cut off.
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
