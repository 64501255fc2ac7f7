// Readers leave reply streams over sources of Node.js. The argument names the scene. The process must end by itself,
// which it does only if no child is left. There is no top-level await, during which Bun outlives uncaught errors.

import { spawn } from "node:child_process";
import { EventEmitter } from "node:events";
import { createReadStream, rmSync, writeFileSync } from "node:fs";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { ActorSystem, ask, type ContextOf, MethodActor, replyStream } from "@cinema/cinema";

type Open = Parameters<typeof replyStream<unknown>>[1];

/** The manual's actor, which the test saves beside this program. */
declare class Logs extends MethodActor {
  lines(): ReadableStream<string>;
  follow(): ReadableStream<Uint8Array>;
}

class Host extends MethodActor {
  answer({ open }: { open: Open }, ctx: ContextOf<Host>): ReadableStream<unknown> {
    return replyStream(ctx, open);
  }
}

const system = new ActorSystem({ onUnobservedFailure: ({ error }) => console.log(`reported: ${error}`) });
const host = ask(system.spawn(() => new Host()));

/** Lets three readers leave: during the first read, between two reads, and during a later read. */
async function leave(answer: () => Promise<ReadableStream<unknown>>): Promise<void> {
  for (const moment of ["first", "between", "later"]) {
    const reader = (await answer()).getReader();
    if (moment !== "first") await reader.read();
    const read = moment === "between" ? undefined : reader.read();
    await Promise.all([read, sleep(0).then(() => reader.cancel())]);
  }
}

function leaveSource(open: Open): Promise<void> {
  return leave(() => host.answer({ open }));
}

async function outcomeOf(answer: Promise<ReadableStream<unknown>>): Promise<string> {
  return await Array.fromAsync(await answer).then(({ length }) => `${length}`, (error) => error.code ?? error.message);
}

const SCENES: Record<string, () => Promise<void>> = {
  async manual() {
    const manual: { Logs: typeof Logs } = await import(import.meta.resolve("./logs.ts"));
    const logs = ask(system.spawn(() => new manual.Logs()));
    await leave(() => logs.lines());
    await leave(() => logs.follow());
    console.log(await outcomeOf(logs.lines()));
    rmSync("app.log");
    console.log(await outcomeOf(logs.lines()));
    console.log(await outcomeOf(logs.follow()));
  },
  async stalledReader() {
    const ended = Promise.withResolvers<string>();
    const stop = new AbortController();
    function* open(): Generator<number> {
      try {
        while (true) yield 1;
      } finally {
        ended.resolve("ended");
      }
    }
    await (await host.answer({ open }, { signal: stop.signal })).getReader().read();
    // The reader takes no further chunk, and the abort must not wait for it.
    await sleep(20);
    stop.abort();
    console.log(await ended.promise);
  },
  async returned() {
    await leaveSource((signal) => sleep(20).then(() => createReadStream("app.log", { signal })));
    await leaveSource((signal) => createInterface({ input: createReadStream("app.log", { signal }) }));
    console.log(await outcomeOf(host.answer({ open: () => createReadStream("missing.log") })));
  },
  async withoutListeners() {
    await leaveSource(async function* (signal) {
      yield* createInterface({ input: createReadStream("app.log", { signal }) });
    });
    await leaveSource((signal) => spawn("tail", ["-f", "app.log"], { signal }).stdout);
    console.log("left");
  },
  async otherAbort() {
    await leaveSource(() => [1, 2, 3]);
    setTimeout(() => new EventEmitter().emit("error", new DOMException("Another abort", "AbortError")));
  },
};

writeFileSync("app.log", `${"x".repeat(99)}\n`.repeat(5_000));
SCENES[process.argv[2]!]!().then(() => system.shutdown()).catch(console.log);
