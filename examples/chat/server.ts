/**
 * The chat server: a listener, a room, and a connection for each client.
 * @module
 */

import {
  Actor,
  ActorSystem,
  type Addr,
  type Context,
  SupervisorStrategy,
  type SystemEvent,
  type Terminated,
} from "@cinema/cinema";
import { Connection, OUTGOING_MAX } from "./connection.ts";
import type { RoomMessage } from "./messages.ts";
import { Room } from "./room.ts";
import { Socket } from "./socket.ts";

/**
 * The default limit on clients. It is well below the 1,024 open files that many systems allow a process.
 */
const CLIENTS_MAX = 256;

/** Where a chat listens. */
export interface ChatOptions {
  readonly hostname: string;
  /** With `0`, the operating system chooses a port, which you can read from `address`. */
  readonly port: number;
  readonly clientsMax?: number;
}

/** The address that clients connect to. */
export interface Address {
  readonly hostname: string;
  readonly port: number;
}

/** The root actor. Its children are the room and the connections, which end with it. */
class Server extends Actor {
  readonly #listener: Deno.TcpListener;
  readonly #clientsMax: number;
  #room!: Addr<RoomMessage>;
  #accepted = 0;

  constructor(listener: Deno.TcpListener, clientsMax: number) {
    super();
    this.#listener = listener;
    this.#clientsMax = clientsMax;
  }

  override started(ctx: Context<never>): void {
    // The chat cannot continue without its room.
    this.#room = ctx.spawnChild(() => new Room(), { name: "room", strategy: SupervisorStrategy.escalate });
    ctx.addStream(this.#listener, {
      item: (conn) => this.#accept(new Socket(conn), ctx),
      finished: () => this.#close(ctx),
    });
  }

  async #accept(socket: Socket, ctx: Context<never>): Promise<void> {
    // The room is a child too.
    if (ctx.children.length <= this.#clientsMax) {
      const name = `client-${++this.#accepted}`;
      ctx.spawnChild(() => new Connection(socket, this.#room), { name, capacity: OUTGOING_MAX });
    } else {
      await socket.write("* The server is full. Try again later.");
      socket.close();
    }
  }

  /** Disconnects all clients at once, so that an unresponsive one does not delay the others. */
  #close(ctx: Context<never>): void {
    for (const child of ctx.children) if (child !== this.#room) ctx.stopChild(child);
    ctx.stop();
  }
}

/** A running chat. */
export class Chat implements AsyncDisposable {
  /** Where it listens. */
  readonly address: Address;
  /** Resolves when it has ended, with the reason. */
  readonly closed: Promise<Terminated>;
  readonly #listener: Deno.TcpListener;
  readonly #system = new ActorSystem();

  /** Starts listening, or throws if it cannot. */
  constructor({ hostname, port, clientsMax = CLIENTS_MAX }: ChatOptions) {
    const listener = Deno.listen({ hostname, port });
    this.#listener = listener;
    this.address = listener.addr;
    const server = this.#system.spawn(() => new Server(listener, clientsMax), { name: "chat" });
    this.closed = server.closed.then(async (notice) => {
      await this.#system.shutdown();
      return notice;
    });
  }

  /** The events of its actors from now on. */
  get events(): ReadableStream<SystemEvent> {
    return this.#system.events;
  }

  /**
   * Says goodbye to all clients and closes their sockets. The listener closes first, which ends the stream of
   * connections. The server stops once it has handled every connection that was accepted.
   */
  async close(): Promise<void> {
    this.#listener[Symbol.dispose]();
    await this.closed;
  }

  /** The same as `close()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
