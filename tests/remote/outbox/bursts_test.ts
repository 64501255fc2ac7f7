import "../../support/dirty_buffers.ts";
import { assertEquals, assertLess } from "@std/assert";
import { ActorSystem, MethodActor, type SendResult, tell } from "../../../mod.ts";
import { type ConnectOptions, MemoryNetwork, protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

class Album extends MethodActor {
  add(_: { photo: string }): void {}
}
const Albums = protocol(Album, ["add"]);
const PHOTO = "x".repeat(1_000_000);

/** Returns how many of the tells that `send` makes were refused. The network is paused meanwhile. */
async function countRefused(
  options: Partial<ConnectOptions>,
  send: (add: (photo: string) => void) => unknown,
): Promise<number> {
  using _ = recordLog();
  const transport = new MemoryNetwork();
  await using system = new ActorSystem();
  await using server = await RemoteServer.bind("server:1", { transport });
  server.register("album", system.spawn(() => new Album()), Albums);
  await using client = await RemoteClient.connect("server:1", { transport, ...options });
  const album = tell(client.remoteAddr("album", Albums));
  const results: Promise<SendResult>[] = [];
  transport.pause();
  await send((photo) => results.push(album.add({ photo })));
  transport.resume();
  return (await Promise.all(results)).filter((result) => result !== "sent").length;
}

function burstOf(length: number, photo: string): (add: (photo: string) => void) => void {
  return (add) => Array.from({ length }, () => add(photo));
}

test("a burst to a server waits beyond each bound that has its default", async () => {
  assertEquals(await countRefused({ maxWaiting: 100 }, burstOf(24, PHOTO)), 0);
  assertEquals(await countRefused({ sendBytesMax: 1_000_000 }, burstOf(11_000, "")), 0);
});

test("a burst to a server does not exceed a bound that the program has set", async () => {
  assertLess(0, await countRefused({ sendBytesMax: 16_777_216 }, burstOf(24, PHOTO)));
  assertLess(0, await countRefused({ maxWaiting: 100 }, burstOf(1_000, "")));
});

/** Sends 45 photos, each in a turn of its own, and this many milliseconds apart. */
function countRefusedInTurns(gapMs: number): Promise<number> {
  const clock = new ManualClock();
  return countRefused({ clock }, async (add) => {
    for (let n = 0; n < 45; n++) {
      add(PHOTO);
      await clock.advance(gapMs);
    }
  });
}

test("a burst to a server may take many turns of the event loop, within a second", async () => {
  assertEquals(await countRefusedInTurns(10), 0);
});

test("a flood to a server that lasts for seconds is refused", async () => {
  const refused = await countRefusedInTurns(100);
  assertLess(0, refused);
});
