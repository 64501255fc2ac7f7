import { assertEquals } from "@std/assert";
import { contextsOf, flushTells } from "../../../remote/spi.ts";
import { Desk, DeskProtocol, Gates } from "../../support/desk.ts";
import { amongOlder } from "../../support/older_peers.ts";
import { test } from "../../support/pure.ts";
import { recordAll } from "../../support/record.ts";
import { serve, type ServeOptions } from "../stage.ts";
import "../../support/dirty_buffers.ts";

/** Flushes a busy connection to a server. Like an older node, it has no service for pings, and so reports each one. */
async function eventsOfFlush(options?: ServeOptions): Promise<string[]> {
  const { sim, server, client } = await serve(() => new Desk([], new Gates()), DeskProtocol, options);
  const events = recordAll(server.events);
  const asked = client.remoteAddr("main", DeskProtocol).send({ type: "echo", text: "" });
  await sim.run(Promise.all([flushTells(contextsOf(client)), asked]));
  await sim.advance(1_000);
  return events.map(({ kind }) => kind);
}

test("flushTells() sends no ping to a peer of an earlier release, which would report a dead letter", async () => {
  const events = { older: await eventsOfFlush({ wrap: amongOlder }), current: await eventsOfFlush() };
  assertEquals(events, { older: [], current: ["dead-letter"] });
});
