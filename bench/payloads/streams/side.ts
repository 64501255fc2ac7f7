/**
 * The client or the server of one contender. It answers each line of its input with a number, and ends with the input.
 *
 * @module
 */

import { strictEqual } from "node:assert";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import type { Setup } from "../contender.ts";
import { CHUNK_BYTES, type Feed, type Open } from "./feed.ts";

/** A line of the input. */
export type Command =
  | { readonly type: "cpuMs" | "peakBytes" }
  | { readonly type: "read"; readonly feed: Feed; readonly pauses?: boolean };

const PAUSE_EVERY_BYTES = 250e6;
const PAUSE_MS = 250;
const SAMPLE_EVERY_MS = 20;

let peakBytes = 0;
let sampler: unknown;

/** Reads a whole stream, and returns the milliseconds from the request to its end. */
async function read(feed: Feed, pauses = false): Promise<number> {
  const startedAt = performance.now();
  let amount = 0;
  let pauseAt = pauses ? 0 : Infinity;
  for await (const chunk of await open!(feed)) {
    amount += feed.kind === "bytes" ? (chunk as Uint8Array).length : 1;
    if (amount < pauseAt) continue;
    pauseAt += PAUSE_EVERY_BYTES;
    await sleep(PAUSE_MS);
  }
  strictEqual(amount, feed.chunks * (feed.kind === "bytes" ? CHUNK_BYTES : 1));
  return performance.now() - startedAt;
}

/** The largest resident memory since the first call. The kernel's own peak would include loading the modules. */
function peak(): number {
  sampler ??= setInterval(peak, SAMPLE_EVERY_MS);
  peakBytes = Math.max(peakBytes, process.memoryUsage().rss);
  return peakBytes;
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

const setup: Setup = JSON.parse(process.env["PAYLOADS_SETUP"]!);
const contender = await import(`./contenders/${setup.contender}.ts`);
const open: Open | undefined = setup.role === "client" ? await contender.connect(setup) : undefined;
console.log(JSON.stringify(open ? 0 : await contender.serve(setup)));
for await (const line of createInterface({ input: process.stdin })) {
  const command: Command = JSON.parse(line);
  if (command.type === "read") console.log(JSON.stringify(await read(command.feed, command.pauses)));
  else console.log(JSON.stringify(command.type === "cpuMs" ? cpuMs() : peak()));
}
process.exit();
