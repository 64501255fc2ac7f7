// Peers that are silent, suspended or killed, or that stop reading, over real sockets.

import "../support/dirty_buffers.ts";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { AskTimeoutError } from "../../mod.ts";
import { ConnectionLostError, MemoryNetwork } from "../../remote/mod.ts";
import { encodeHandshake } from "../../remote/wire/handshake_codec.ts";
import { ManualClock } from "../../src/testing/manual_clock.ts";
import { kill } from "../../examples/support/kill.ts";
import { framesOf } from "../support/frames.ts";
import { DeskProtocol, Office, roundTrip } from "../support/desk.ts";
import { recordAll } from "../support/record.ts";
import { posixTest } from "../support/posix.ts";
import { needs } from "../support/permissions.ts";

needs("net", "run");

async function givenUp(sendBytesMax: number): Promise<void> {
  const clock = new ManualClock();
  const transport = new MemoryNetwork({ clock });
  await using office = await Office.open({ transport, clock, silenceTimeout: 90, sendBytesMax });
  const events = recordAll(office.server.events);
  const peer = await transport.connect(office.server.address);
  const hello = { step: "hello", versionMin: 1, versionMax: 1, node: "raw", uid: "raw", epoch: 1 } as const;
  const nothing = new Uint8Array(0);
  const handshake = encodeHandshake({ ...hello, frameBytesMax: 1_000_000, nonce: nothing, keyIds: [] });
  await peer.write(framesOf({ handshake }));
  await peer.read();
  const payload = new TextEncoder().encode(JSON.stringify({ text: "x".repeat(30_000) }));
  for (let correlationId = 1; correlationId <= 8; correlationId++) {
    await peer.write(framesOf({ messageType: "desk.Echo", targetActor: "desk", correlationId, payload }));
  }
  let beats = 0;
  while (!events.some(({ kind }) => kind === "disconnected") && beats++ < 200) {
    // It may be closed just now, or held up: it is not read while too much waits for it.
    peer.write(framesOf({ control: "ping" })).catch(() => "closed");
    await clock.advance(10);
  }
  const end = events.find((event) => event.kind === "disconnected");
  assert(end?.kind === "disconnected" && String(end.error).includes("stopped reading"), `${end?.kind}`);
  peer.close();
}

/** A desk in a process of its own. Ends by killing it. */
class DeskProcess implements AsyncDisposable {
  readonly port: number;
  readonly #process: Deno.ChildProcess;

  private constructor(process: Deno.ChildProcess, port: number) {
    this.#process = process;
    this.port = port;
  }

  static async start(): Promise<DeskProcess> {
    const process = new Deno.Command(Deno.execPath(), {
      args: ["run", "--no-check", "--allow-net", new URL("../support/desk_process.ts", import.meta.url).href],
      stdin: "null",
      stdout: "piped",
    }).spawn();
    const reader = process.stdout.pipeThrough(new TextDecoderStream()).getReader();
    const { value = "" } = await reader.read();
    await reader.cancel();
    return new DeskProcess(process, Number(value));
  }

  signal(signal: Deno.Signal): void {
    this.#process.kill(signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await kill(this.#process);
  }
}

Deno.test("a server evicts the oldest of 10,000 silent connections and still admits a client", async () => {
  const transport = new MemoryNetwork();
  await using office = await Office.open({ transport });
  const address = office.server.address;
  const flood = await Promise.all(Array.from({ length: 10_000 }, () => transport.connect(address)));
  const desk = await office.desk();
  assertEquals(await desk.send({ type: "echo", text: "in" }), "in");
  const ends = await Promise.all(flood.slice(0, 9_000).map((connection) => connection.read()));
  assertEquals(ends.filter((end) => end !== undefined), []);
  for (const connection of flood) connection.close();
});

for (const [how, sendBytesMax] of [["", 16_777_216], [", even while reading is paused", 50_000]] as const) {
  Deno.test(`a client that keeps sending but reads no replies is disconnected${how}`, () => givenUp(sendBytesMax));
}

posixTest("asks to a suspended server process fail on time and do not delay other connections", "SIGSTOP", async () => {
  await using office = await Office.open();
  await using child = await DeskProcess.start();
  // Its time passes only when the other process is stopped: until then a busy machine may take as long as it likes.
  const clock = new ManualClock();
  const stuck = await office.connect({ port: child.port, clock, silenceTimeout: 300 });
  const other = await office.connect();
  const desk = stuck.remoteAddr("desk", DeskProtocol);
  assertEquals(await desk.send({ type: "echo", text: "well" }), "well");
  child.signal("SIGSTOP");
  const late = assertRejects(() => desk.send({ type: "echo", text: "" }, { timeout: 30 }), AskTimeoutError);
  await clock.advance(30);
  await late;
  assertEquals(await other.remoteAddr("desk", DeskProtocol).send({ type: "echo", text: "on" }), "on");
  const lost = assertRejects(() => desk.send({ type: "echo", text: "" }, { timeout: 10_000 }), ConnectionLostError);
  await clock.advance(600);
  assertEquals((await lost).outcome, "unknown");
  child.signal("SIGCONT");
});

Deno.test("killing the server fails in-flight asks immediately with an unknown outcome", async () => {
  await using office = await Office.open();
  await using child = await DeskProcess.start();
  const client = await office.connect({ port: child.port });
  const asked = client.remoteAddr("desk", DeskProtocol).send({ type: "wait", gate: "never" }, { timeout: 60_000 });
  const failed = assertRejects(() => asked, ConnectionLostError);
  await roundTrip(client);
  child.signal("SIGKILL");
  assertEquals((await failed).outcome, "unknown");
});
