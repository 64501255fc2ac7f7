/**
 * A process that hosts counters. Its arguments are its `Discovery` as JSON, and the folder of the lock files. It runs
 * one command for each line of its input, and acknowledges it with its usage so far.
 *
 * @module
 */

import { cpuUsage } from "node:process";
import { toLines } from "../../support/to_lines.ts";
import { Counter, Counters, join } from "./counters.ts";

export type HostCommand = "join" | "close" | "report";

/** The CPU time of a process, and the number of states that it has received. */
export interface HostUsage {
  readonly cpuMs: number;
  readonly moves: number;
}

const [discovery, lockFolder] = Deno.args;
let moves = 0;

function createCounter(key: string, count?: number): Counter {
  if (count !== undefined) moves++;
  return new Counter(count ?? 0, key.startsWith("busy") ? `${lockFolder}/${key}` : undefined);
}

await using stack = new AsyncDisposableStack();
for await (const command of toLines(Deno.stdin.readable)) {
  if (command === "join") {
    const { entities } = await join(JSON.parse(discovery!), stack);
    entities.hostInMemory(Counters, createCounter, { handover: ({ count }) => count, idleTimeout: Infinity });
  }
  if (command === "close") await stack.disposeAsync();
  const { user, system } = cpuUsage();
  console.log(JSON.stringify({ cpuMs: (user + system) / 1_000, moves } satisfies HostUsage));
}
