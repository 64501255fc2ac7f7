/**
 * The client or the server of one contender. It answers each line of its input with a line of JSON, and ends with the
 * input. A server answers with its CPU time so far in µs. A client makes a batch of calls, and answers with their CPU
 * time, or with `null` if it cannot send the value.
 *
 * @module
 */

import { deepStrictEqual } from "node:assert";
import process from "node:process";
import { createInterface } from "node:readline";
import type { Call, Contender, Setup } from "./contender.ts";
import { PAYLOADS } from "./values.ts";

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
  const before = cpuUs();
  for (let n = 0; n < calls; n++) await call(kind, value);
  return cpuUs() - before;
}

const setup: Setup = JSON.parse(process.env["PAYLOADS_SETUP"]!);
const contender: Contender = await import(`./contenders/${setup.contender}.ts`);
const call = setup.role === "client" ? await contender.connect(setup) : undefined;
console.log(JSON.stringify(call ? 0 : await contender.serve!(setup)));
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(call ? await runBatch(call, JSON.parse(line)) : cpuUs()));
}
process.exit();
