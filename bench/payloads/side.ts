/**
 * The client or the server of one contender. It answers each line of its input with a line of JSON, and ends with the
 * input. A line with a row makes a client run a batch, and answer with the number of calls, or with `null` if it
 * cannot send the value. Any other line is answered with the CPU time so far, in µs.
 *
 * @module
 */

import { deepStrictEqual } from "node:assert";
import process from "node:process";
import { createInterface } from "node:readline";
import type { Call, Contender, Setup } from "./contender.ts";
import { PAYLOADS } from "./values.ts";

/** A batch ends early after this time, so that a contender that waits for the network cannot hold up the run. */
const BATCH_MS_MAX = 400;

const checkedValues = new Map<string, unknown>();

function cpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

async function runBatch(call: Call, { row, calls }: { row: string; calls: number }): Promise<number | null> {
  const { kind, make } = PAYLOADS[row]!;
  if (!checkedValues.has(row)) {
    try {
      // The clone drops what a contender adds to its results, such as the class Buffer or a disposer.
      deepStrictEqual(structuredClone(await call(kind, make())), make());
    } catch (error) {
      console.error(`${setup.contender}, ${row}: ${String(error).slice(0, 200)}`);
      return null;
    }
    checkedValues.set(row, make());
  }
  const value = checkedValues.get(row);
  const until = performance.now() + BATCH_MS_MAX;
  let made = 0;
  for (; made < calls && performance.now() < until; made++) await call(kind, value);
  return made;
}

const setup: Setup = JSON.parse(process.env["PAYLOADS_SETUP"]!);
const contender: Contender = await import(`./contenders/${setup.contender}.ts`);
const call = setup.role === "client" ? await contender.connect(setup) : undefined;
console.log(JSON.stringify(call ? 0 : await contender.serve!(setup)));
for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line);
  console.log(JSON.stringify("row" in request ? await runBatch(call!, request) : cpuUs()));
}
process.exit();
