// A hint is a tell to a service, which recovers from its loss. A closing client does not keep dialing for one.

import { assertEquals } from "@std/assert";
import { HINTS_WAIT_MS } from "../../../remote/limits.ts";
import { keyedAddr } from "../../../remote/spi.ts";
import { Desk, DeskProtocol, Gates, untyped } from "../../support/desk.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { serve } from "../stage.ts";
import "../../support/dirty_buffers.ts";

const CLOSE_TIMEOUT_MS = 4 * HINTS_WAIT_MS;

async function open() {
  const notes: number[] = [];
  const gates = new Gates();
  const { sim, client } = await serve(() => new Desk(notes, gates), DeskProtocol, { spawn: { capacity: 1 } });
  const service = keyedAddr(client, { target: "main", service: "desks", key: "" }, DeskProtocol as never);
  const loseServer = async () => {
    sim.crash("server");
    await sim.until(() => !client.isConnected);
  };
  const timeClose = async () => {
    const start = sim.now;
    await sim.run(client.close({ timeout: CLOSE_TIMEOUT_MS }));
    return Math.round(sim.now - start);
  };
  return { sim, client, service, notes, gates, loseServer, timeClose };
}

test("close() stops dialing early if only hints wait for a connection", async () => {
  const { service, loseServer, timeClose } = await open();
  await loseServer();
  service.doSend(untyped({ type: "note", n: 1 }));
  assertEquals(await timeClose(), HINTS_WAIT_MS);
});

test("close() dials until its timeout if a tell to an actor waits beside the hints", async () => {
  using _ = recordLog();
  const { client, service, loseServer, timeClose } = await open();
  await loseServer();
  service.doSend(untyped({ type: "note", n: 1 }));
  client.remoteAddr("other", DeskProtocol).doSend({ type: "note", n: 2 });
  assertEquals(await timeClose(), CLOSE_TIMEOUT_MS);
});

test("close() delivers the hints that wait for credit on a working connection", async () => {
  const { sim, client, service, notes, gates } = await open();
  service.doSend(untyped({ type: "wait", gate: "go" }));
  for (let n = 0; n < 200; n++) service.doSend(untyped({ type: "note", n }));
  const closing = client.close();
  await sim.advance(2 * HINTS_WAIT_MS);
  gates.open("go");
  await sim.run(closing);
  await sim.advance(1_000);
  assertEquals(notes.length, 200);
});
