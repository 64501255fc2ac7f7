/**
 * Wraps a socket to read and write lines, and to close it cleanly.
 * @module
 */

import { TextLineStream } from "@std/streams";
import { LineLimit } from "./line_limit.ts";

/** The longest line, in bytes. Terminals have the same limit. */
export const LINE_BYTES_MAX = 4_096;

/** How long a socket may take to close, in ms. */
const LINGER_MS = 500;

const encoder = new TextEncoder();

/** One TCP connection. */
export class Socket {
  readonly #conn: Deno.TcpConn;
  readonly #buffer = new Uint8Array(16_384);
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isClosed = false;

  constructor(conn: Deno.TcpConn) {
    this.#conn = conn;
  }

  /** The client's lines. The stream fails with a `LineTooLongError` before it buffers too much of one. */
  lines(): ReadableStream<string> {
    // Send each line at once, instead of waiting for more lines to fill a packet.
    this.#conn.setNoDelay(true);
    return this.#bytes()
      .pipeThrough(new LineLimit(LINE_BYTES_MAX))
      .pipeThrough(new TextDecoderStream())
      .pipeThrough(new TextLineStream());
  }

  /** Writes a line. Resolves once the operating system has it, or with `false` if the client is gone. */
  async write(text: string): Promise<boolean> {
    try {
      let rest = encoder.encode(`${text}\n`);
      while (rest.length > 0) rest = rest.subarray(await this.#conn.write(rest));
      return true;
    } catch {
      return false;
    }
  }

  /** Writes the final text, and closes once the client has closed too. */
  async end(lastWords: string): Promise<void> {
    this.closeSoon();
    if (await this.write(lastWords)) await this.#drain();
    this.close();
  }

  /** Closes after a timeout, even if reads or writes are still pending. */
  closeSoon(): void {
    if (!this.#isClosed) this.#timer ??= setTimeout(() => this.close(), LINGER_MS);
  }

  /** Closes at once. Pending reads and writes fail. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#conn.close();
  }

  // `conn.readable` would close the whole socket when the client closes its half, so no reply could be sent.
  #bytes(): ReadableStream<Uint8Array<ArrayBuffer>> {
    return new ReadableStream(
      {
        pull: async (controller) => {
          const length = await this.#conn.read(this.#buffer);
          if (length === null) controller.close();
          else controller.enqueue(this.#buffer.slice(0, length));
        },
      },
      { highWaterMark: 0 },
    );
  }

  /** Reads to the end. TCP resets a socket that is closed with unread bytes, which can lose the final text. */
  async #drain(): Promise<void> {
    try {
      await this.#conn.closeWrite();
      while (await this.#conn.read(this.#buffer) !== null);
    } catch {
      // The client has reset the socket, or it has timed out. Either way there is nothing more to read.
    }
  }
}
