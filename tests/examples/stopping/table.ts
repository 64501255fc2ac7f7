/**
 * The conditions under which a service must stop cleanly. Each is played against a real process that has loaded
 * `probe.ts`, and that passes its actor system to `probeSystem`.
 *
 * @module
 */

import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { deadline } from "@std/async";
import { kill } from "../../../examples/support/kill.ts";
import { until } from "../../support/patience.ts";

/** The columns of the table. */
export const CONDITIONS = [
  "SIGTERM",
  "SIGINT",
  "SIGTERM twice",
  "SIGINT twice",
  "a signal during the start",
  "an open request",
  "an endless response",
  "a stalled upload",
  "a silent WebSocket",
  "a hung handler",
] as const;

export type Condition = typeof CONDITIONS[number];

/** How to start a service, and what it promises. */
export interface Service {
  readonly command: readonly string[];
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly port: number;
  /** The time from the signal to the exit. */
  readonly limitMs: number;
  /** Where the service accepts WebSockets. By default, the probe accepts one. */
  readonly socketPath?: string | undefined;
  /** Whether the framework ends the process by raising the signal again. */
  readonly raisesSignal?: boolean;
}

const UPGRADE = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
  "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: cinema.1\r\n";

/** The requests whose clients neither read nor disconnect. */
const STUCK: Partial<Record<Condition, string>> = {
  "an endless response": "GET /probe/endless HTTP/1.1\r\nHost: localhost\r\n\r\n",
  "a stalled upload": "POST /probe/upload HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\nPart",
  "a hung handler": "GET /probe/hang HTTP/1.1\r\nHost: localhost\r\n\r\n",
};

const notYetListening = (): undefined => undefined;

/** Checks that the service cleans up, and exits by itself within its limit. Returns what it has printed. */
export async function assertStops(service: Service, condition: Condition): Promise<string> {
  const { command: [program, ...args], cwd, port, limitMs, socketPath = "/probe/socket" } = service;
  const env = { ...service.env, NO_COLOR: "1", PORT: `${port}`, CONDITION: condition };
  const child = new Deno.Command(program!, { args, cwd, env, stdin: "null", stdout: "piped", stderr: "piped" }).spawn();
  let output = "";
  let hasEnded = false;
  const ended = Promise.all([child.stdout, child.stderr].map(async (stream) => {
    for await (const text of stream.pipeThrough(new TextDecoderStream())) output += text;
  })).then(() => child.status).finally(() => hasEnded = true);
  const whileRunning = <T>(read: () => T | Promise<T>): Promise<NonNullable<T>> =>
    until(async () => {
      const value = await read();
      assert(value || !hasEnded, "The service has ended too early");
      return value;
    });

  using clients = new DisposableStack();
  try {
    await whileRunning(() => output.includes("Probe: spawned"));
    if (condition !== "a signal during the start") await play();
    const { code, signal } = await deadline(ended, limitMs);
    assert(code === 0 || (service.raisesSignal && signal !== null), `The exit code is ${code}`);
    assertStringIncludes(output, "Probe: cleaned up");
    return output;
  } catch (cause) {
    throw new Error(`The service did not stop cleanly within ${limitMs} ms. It printed:\n${output}`, { cause });
  } finally {
    await kill(child);
    await ended;
  }

  async function play(): Promise<void> {
    const get = async (path: string): Promise<string> => await (await fetch(`http://127.0.0.1:${port}${path}`)).text();
    await whileRunning(() => get("/probe/ready").catch(notYetListening));
    // The probe sends the signal itself, so that the request is certain to be open.
    if (condition === "an open request") return assertEquals(await get("/probe/open"), "Hello");
    if (condition === "a silent WebSocket") {
      const client = await send(`GET ${socketPath} HTTP/1.1\r\nHost: localhost\r\n${UPGRADE}\r\n`);
      const head = new Uint8Array(1_024);
      await client.read(head);
      assertStringIncludes(new TextDecoder().decode(head), "HTTP/1.1 101");
    } else if (STUCK[condition] !== undefined) {
      await send(STUCK[condition]);
      await whileRunning(() => output.includes("Probe: arrived"));
    }
    child.kill(condition.startsWith("SIGINT") ? "SIGINT" : "SIGTERM");
  }

  async function send(request: string): Promise<Deno.Conn> {
    const client = clients.use(await Deno.connect({ hostname: "127.0.0.1", port }));
    await client.write(new TextEncoder().encode(request));
    return client;
  }
}
