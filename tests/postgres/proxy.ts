/**
 * A proxy between a client and its server, which loses connections in the middle of a statement.
 *
 * @module
 */

import { close, writeAll } from "../../.tools/postgres/relay.ts";

/**
 * What becomes of a statement, and of its connection:
 *
 * - `unsent`: the connection ends, and the server never has the statement;
 * - `unanswered`: the server has it, and the connection ends before the client hears of that;
 * - `late`: the connection ends for the client, and the server has the statement when the test says so;
 * - `silent`: nothing passes any more in either direction, and nobody is told.
 */
export type Fate = "unsent" | "unanswered" | "late" | "silent";

/** Passes everything on, but for the statement that a test names. `await using` ends it. */
export class PostgresProxy implements AsyncDisposable {
  /** What clients connect to. */
  readonly url: string;
  readonly #target: Deno.ConnectOptions;
  readonly #listener: Deno.TcpListener;
  readonly #open: Set<Deno.TcpConn> = new Set();
  readonly #running: Promise<void>[] = [];
  #next: { readonly text: string; readonly fate: Fate } | undefined;
  #late: (() => Promise<void>) | undefined;

  /** Stands before the server of an URL. */
  constructor(server: string) {
    const url = new URL(server);
    this.#target = { hostname: url.hostname, port: Number(url.port) };
    this.#listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    url.port = `${this.#listener.addr.port}`;
    this.url = url.href;
    this.#running.push(this.#accept());
  }

  /** Decides what becomes of the next statement that has a text in it. */
  lose(text: string, fate: Fate): void {
    this.#next = { text, fate };
  }

  /** Lets the server have the statement that is late; resolves when it has answered. */
  async arrive(): Promise<void> {
    await this.#late?.();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#listener.close();
    for (const connection of this.#open) close(connection);
    await Promise.all(this.#running);
  }

  async #accept(): Promise<void> {
    for await (const client of this.#listener) this.#running.push(this.#serve(client));
  }

  async #serve(client: Deno.TcpConn): Promise<void> {
    const server = await Deno.connect(this.#target) as Deno.TcpConn;
    this.#open.add(client).add(server);
    /** What is done with the answers of the server. */
    let answers: "pass" | "drop" | "end" = "pass";
    const decoder = new TextDecoder();
    const forward = async (): Promise<void> => {
      for await (const bytes of client.readable) {
        const { text, fate } = this.#next ?? {};
        if (text === undefined || !decoder.decode(bytes).includes(text)) {
          if (answers === "pass") await writeAll(server, bytes);
          continue;
        }
        this.#next = undefined;
        if (fate === "unsent") return close(server);
        if (fate === "unanswered") answers = "end";
        else answers = "drop";
        if (fate === "unanswered") await writeAll(server, bytes);
        if (fate !== "late") continue;
        this.#late = async () => {
          const answered = Promise.withResolvers<void>();
          heard = answered.resolve;
          await writeAll(server, bytes);
          await answered.promise;
          close(server);
        };
        return close(client);
      }
      if (answers === "pass") close(server);
    };
    let heard = (): void => {};
    const back = async (): Promise<void> => {
      for await (const bytes of server.readable) {
        heard();
        if (answers === "pass") await writeAll(client, bytes);
        else if (answers === "end") break;
      }
      close(client);
      close(server);
    };
    await Promise.allSettled([forward(), back()]);
    close(client);
    close(server);
  }
}
