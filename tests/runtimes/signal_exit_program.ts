// Replaces `process.emit` as the package `signal-exit` does when it is imported first, and prints what was reported.

import process from "node:process";

const { emit } = process;
const { ActorSystem } = await import("@cinema/cinema");

let reports = 0;
const system = new ActorSystem({ surviveUnhandledRejections: true, onUnobservedFailure: () => void reports++ });
const onSignal = (): void => {};

/** The report comes in a later macrotask, which may follow the next timer. */
async function forget(): Promise<void> {
  const before = reports;
  Promise.reject(new Error("Forgotten"));
  // This program ignores the SIGTERM with which the test would end a hang.
  const end = Date.now() + 60_000;
  while (reports === before && Date.now() < end) await new Promise((resolve) => setTimeout(resolve));
}

process.on("SIGTERM", onSignal);
process.emit = emit.bind(process);
await forget();
process.off("SIGTERM", onSignal);
process.emit = emit;
await forget();
await system.shutdown();
console.log(`${reports} reported`);
