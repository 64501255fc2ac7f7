/**
 * A connection: the actor that owns the socket of one client.
 * @module
 */

import { Actor, type Addr, type Context, SupervisorStrategy, type Terminated } from "@cinema/cinema";
import { LineTooLongError } from "./line_limit.ts";
import type { Print, RoomMessage } from "./messages.ts";
import { Session } from "./session.ts";
import type { Socket } from "./socket.ts";

/** How many lines may wait for a slow client before it is disconnected. */
export const OUTGOING_MAX = 256;

/**
 * The client's lines arrive as a stream. Lines for the client arrive as messages, so the mailbox is the outgoing queue.
 * Commands are interpreted by a child, the session, so that a bug there does not close the socket.
 */
export class Connection extends Actor<Print> {
  readonly #socket: Socket;
  readonly #room: Addr<RoomMessage>;
  #lastWords = "* The server closes this connection. Goodbye!";

  constructor(socket: Socket, room: Addr<RoomMessage>) {
    super();
    this.#socket = socket;
    this.#room = room;
  }

  override started(ctx: Context<Print>): void {
    // A write to a client that does not read would never finish.
    ctx.signal.addEventListener("abort", () => this.#socket.closeSoon(), { once: true });
    const session = ctx.spawnChild(() => new Session(ctx.address, this.#room), {
      name: "session",
      capacity: 16,
      strategy: SupervisorStrategy.restart(3, 60_000),
    });
    // The next line is read once the session has room for this one, so TCP slows down a client that is too fast.
    ctx.addStream(this.#socket.lines(), {
      item: async (text) => {
        await session.doSend({ type: "line", text }, { signal: ctx.signal });
      },
      finished: async () => {
        await session.doSend({ type: "hangUp" }, { signal: ctx.signal });
      },
      failed: (error) => {
        if (error instanceof LineTooLongError) this.#lastWords = `* ${error.message}. Goodbye!`;
        ctx.stop();
      },
    });
  }

  /** A client that is gone may have sent lines that are still unread, so only the end of those ends the connection. */
  async print({ text }: Print): Promise<void> {
    await this.#socket.write(text);
  }

  /** When the session ends, the connection ends too. */
  override terminated({ reason }: Terminated, ctx: Context<Print>): void {
    this.#lastWords = reason === "stopped" ? "* Goodbye!" : "* Your session failed too often. Goodbye!";
    ctx.stop();
  }

  override async stopped(): Promise<void> {
    await this.#socket.end(this.#lastWords);
  }
}
