import "../../support/dirty_buffers.ts";
import { assertEquals, assertLess } from "@std/assert";
import { ActorSystem, ask, MethodActor, type SendResult, tell } from "../../../mod.ts";
import { type ConnectOptions, MemoryNetwork, protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { serve } from "../stage.ts";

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

class Files extends MethodActor {
  put(_: { file: Uint8Array }): void {}
  hang(): Promise<void> {
    return new Promise(() => {});
  }
}
const Filing = protocol(Files, ["put", "hang"]);
const FILE = { file: new Uint8Array(2_000_000) };
const NO_FILE = { file: new Uint8Array(0) };

/** Serves 61 actors, "0" to "60", over a link of 10 MB/s. */
async function serveFiles() {
  const { sim, system, server, client } = await serve(() => new Files(), Filing);
  for (let n = 0; n <= 60; n++) server.register(`${n}`, system.spawn(() => new Files()), Filing);
  sim.setBandwidth(80_000_000);
  return { sim, at: (n: number) => client.remoteAddr(`${n}`, Filing) };
}

test("in a lasting overload of asks, only some of the first burst time out, and the link stays useful", async () => {
  using _ = recordLog();
  const { sim, at } = await serveFiles();
  let answered = 0;
  let lastLateSentMs = 0;
  for (let ms = 0; ms < 12_000; ms += 40) {
    ask(at(0)).put(FILE).then(() => answered++, ({ name }) => name === "AskTimeoutError" && (lastLateSentMs = ms));
    await sim.advance(40);
  }
  await sim.advance(6_000);
  assertLess(55, answered);
  assertLess(lastLateSentMs, 1_500);
});

test("a small ask passes a burst of files for other actors", async () => {
  const { sim, at } = await serveFiles();
  const results = Array.from({ length: 60 }, (_, n) => tell(at(n + 1)).put(FILE));
  await sim.run(ask(at(0)).put(NO_FILE));
  assertEquals(new Set(await sim.run(Promise.all(results))), new Set(["sent"]));
});

test("the overload of one remote actor leaves room for the senders to another", async () => {
  using _ = recordLog();
  const { sim, at } = await serveFiles();
  const tellMany = (n: number, length: number) => Promise.all(Array.from({ length }, () => tell(at(n)).put(NO_FILE)));
  tell(at(0)).hang();
  tellMany(0, 12_000);
  await sim.advance(2_000);
  tellMany(0, 12_000);
  assertEquals(await tell(at(0)).put(NO_FILE), "full");
  assertEquals(new Set(await sim.run(tellMany(1, 5_000))), new Set(["sent"]));
});

test("a healthy actor is not refused while a stuck one keeps their connection overloaded", async () => {
  using _ = recordLog();
  const { sim, at } = await serveFiles();
  const tellMany = (n: number, length: number) => Promise.all(Array.from({ length }, () => tell(at(n)).put(NO_FILE)));
  tell(at(0)).hang();
  tellMany(0, 12_000);
  await sim.advance(2_000);
  assertEquals(new Set(await sim.run(tellMany(1, 12_000))), new Set(["sent", "full"]));
  assertEquals(new Set(await sim.run(tellMany(2, 3_000))), new Set(["sent"]));
});

test("a few more files may wait behind a burst of files for the same actor", async () => {
  const { sim, at } = await serveFiles();
  const results = Array.from({ length: 40 }, () => tell(at(0)).put(FILE));
  await sim.advance(1_100);
  results.push(...Array.from({ length: 10 }, () => tell(at(0)).put(FILE)));
  assertEquals(new Set(await sim.run(Promise.all(results))), new Set(["sent"]));
});
