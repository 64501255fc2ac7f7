import { assertEquals } from "@std/assert";
import { type AddrOf, ask, type ContextOf, MethodActor } from "../../../mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { cellOf } from "../../../src/actor/spi.ts";
import { test } from "../../support/pure.ts";
import { serve } from "../stage.ts";
import "../../support/dirty_buffers.ts";

class Session extends MethodActor {
  ping(): void {}
}

class Door extends MethodActor {
  session!: AddrOf<Session>;

  enter(_: object, ctx: ContextOf<Door>): AddrOf<Session> {
    return this.session ??= ctx.spawnChild(() => new Session());
  }
}
const Doors = protocol(Door, ["enter"]);

/** Counts the listeners for an actor's end that are added from now on, and not released. */
function countListeners(addr: AddrOf<Session>): { count: number } {
  const listeners = { count: 0 };
  const cell = cellOf(addr)!;
  const onClosed = cell.onClosed.bind(cell);
  cell.onClosed = (listener) => {
    const release = onClosed(listener);
    listeners.count++;
    return () => {
      listeners.count--;
      release();
    };
  };
  return listeners;
}

test("a server releases a client's watch of a living actor when the connection ends", async () => {
  const door = new Door();
  const { sim, server, client } = await serve(() => door, Doors);
  server.expose(Session, ["ping"]);
  const session = await sim.run(ask(client.remoteAddr("main", Doors)).enter());
  const listeners = countListeners(door.session);
  const { closed } = session;
  await sim.until(() => listeners.count === 1);
  await sim.run(Promise.all([client.close(), closed]));
  await sim.advance(1_000);
  assertEquals({ listeners: listeners.count, isAlive: door.session.isAlive }, { listeners: 0, isAlive: true });
});
