/**
 * The echo server of `guide/actors/streams.md`, on `node:net`.
 *
 * It spawns each child in the server's own callback, because an attached `on(server, "connection")` leaves its waiting
 * sockets open at a stop.
 *
 * @module
 */

import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { type ContextOf, MethodActor } from "@cinema/cinema";

class Connection extends MethodActor {
  readonly #socket: Socket;
  constructor(socket: Socket) {
    super();
    this.#socket = socket;
  }
  override started(ctx: ContextOf<Connection>): void {
    ctx.addStream(this.#socket, {
      item: (bytes) => new Promise((resolve) => this.#socket.write(bytes, resolve)),
      finished: () => ctx.stop(),
      failed: () => ctx.stop(),
    });
  }
}
export class Server extends MethodActor { // spawn it with { stopOrder: "together" }
  override async started(ctx: ContextOf<Server>): Promise<void> {
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      if (!ctx.address.isAlive) return void socket.destroy(); // the actor is draining
      socket.on("error", () => socket.destroy()); // without a listener, a reset can end the process
      const child = ctx.spawnChild(() => new Connection(socket));
      child.closed.then(() => socket.destroy());
    });
    server.listen({ host: "127.0.0.1", port: 7000, signal: ctx.signal }); // closes at a stop or a restart
    await once(server, "listening", { signal: ctx.signal }); // fails the actor if the port is in use
  }
}
