/**
 * `server.ts LOAD MS COUNT` runs a load whose handlers compute for `MS` milliseconds, while another process sends
 * `COUNT` HTTP requests and as many signals. It prints the median waits as JSON, and runs on Deno, Node.js and Bun.
 * @module
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import process from "node:process";
import { json } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { setLogger } from "@cinema/cinema";
import { LOADS } from "./loads.ts";

/** How long a load lasts, at most. */
const LOAD_MS = 60_000;

const [load, handlerMs, count] = [LOADS[process.argv[2]!]!, Number(process.argv[3]), Number(process.argv[4])];
const isDeno = "Deno" in globalThis;
// Inside workflow code, `Date.now` is replaced.
const realNow = Date.now;
const handledAt: number[] = [];
const receivedAt: number[] = [];

async function listen(onRequest: () => void): Promise<number> {
  const hostname = "127.0.0.1";
  if (isDeno) return Deno.serve({ hostname, port: 0, onListen() {} }, () => (onRequest(), new Response())).addr.port;
  const server = createServer((_, response) => (onRequest(), response.end())).listen(0, hostname);
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

setLogger(() => {});
const port = await listen(() => receivedAt.push(Date.now()));
await new Promise<void>((started) =>
  load(() => {
    for (const until = performance.now() + handlerMs; performance.now() < until;);
    if (handledAt.push(realNow()) === 1) started();
  }, LOAD_MS / handlerMs)
);

const flags = isDeno ? ["run", "--allow-net", "--allow-run"] : [];
const args = [...flags, fileURLToPath(new URL("client.ts", import.meta.url)), `${port}`, `${process.pid}`, `${count}`];
const client = spawn(process.execPath, args, { stdio: ["pipe", "pipe", "inherit"] });
process.on("SIGTERM", () => {
  receivedAt.push(Date.now());
  client.stdin.write("\n");
});
const sentAt = await json(client.stdout) as number[];
if (handledAt.at(-1)! < sentAt.at(-count)!) throw new Error("The load has ended before the measurement");

const median = (values: number[]): number => values.sort((a, b) => a - b)[values.length >> 1]!;
const messages = sentAt.map((sent, n) => handledAt.filter((at) => at > sent && at <= receivedAt[n]!).length);
console.log(JSON.stringify({
  requestMs: median(sentAt.slice(0, count).map((sent, n) => receivedAt[n]! - sent)),
  requestMessages: median(messages.slice(0, count)),
  signalMessages: median(messages.slice(count)),
}));
process.exit();
