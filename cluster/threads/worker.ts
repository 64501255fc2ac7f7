/**
 * The adapter to the threads of the runtime. It uses `node:worker_threads`, on Deno too: a web `Worker` does not tell
 * when it has exited, and when its heap is full the whole process ends.
 * @module
 */

// deno-lint-ignore-file no-process-global -- Bundlers would try to resolve an import of `node:process`.

import { getHeapStatistics } from "node:v8";
import { parentPort, resourceLimits, Worker, workerData } from "node:worker_threads";
import { systemClock } from "../../src/actor/spi.ts";
import type { ThreadData, ToMain, ToThread } from "./control.ts";
import { HEAP_CHECK_MS } from "./limits.ts";
import { portsOf } from "./transport.ts";

/** Receives a worker's events. */
export interface WorkerListener {
  received(message: ToMain): void;
  /** The module did not load, or an error was uncaught. */
  threw(error: unknown): void;
  exited(code: number): void;
}

/** A worker, as the main thread holds it. */
export interface WorkerHandle {
  post(message: ToThread): void;
  terminate(): Promise<unknown>;
}

/** The main thread, as a worker sees it. */
export interface Parent {
  readonly data: ThreadData;
  post(message: ToMain): void;
  listen(received: (message: ToThread) => void): void;
}

/** How many threads can run at a time. */
export function coreCount(): number {
  return navigator.hardwareConcurrency;
}

/** Starts a worker, which has the permissions that this thread has now. */
export function startWorker(data: ThreadData, heapMbMax: number, listener: WorkerListener): WorkerHandle {
  // A worker inherits `--input-type`, with which Node.js refuses to start from a file.
  const isImported = !("Deno" in globalThis) &&
    [...process.execArgv, process.env["NODE_OPTIONS"]].some((flags) => flags?.includes("--input-type"));
  const worker = new Worker(isImported ? `import(${JSON.stringify(data.url)})` : new URL(data.url), {
    eval: isImported,
    name: data.id,
    workerData: { cinemaThread: data },
    resourceLimits: { maxOldGenerationSizeMb: heapMbMax },
  });
  worker.on("message", listener.received);
  worker.on("exit", listener.exited);
  worker.on("error", (error?: { code?: unknown }) => {
    if (error?.code === "ERR_WORKER_OUT_OF_MEMORY") listener.received({ kind: "out-of-memory" });
    else listener.threw(error);
  });
  return {
    post: (message) => worker.postMessage(message, transferOf(message)),
    terminate: () => worker.terminate(),
  };
}

/** Returns the main thread, or undefined unless {@linkcode startWorker} started this thread. */
export function parentThread(): Parent | undefined {
  const data: ThreadData | undefined = workerData?.cinemaThread;
  return data && {
    data,
    post: (message) => parentPort!.postMessage(message, transferOf(message)),
    listen: (received) => void parentPort!.on("message", received),
  };
}

/**
 * Notifies the main thread when this worker's heap has reached its limit. If that happens in a microtask, as in any
 * handler, Deno aborts the running code, raises the limit, and lets the worker continue without an error.
 */
export function watchHeap(parent: Parent): void {
  if (!("Deno" in globalThis)) return;
  const limit = getHeapStatistics().heap_size_limit;
  const check = () => {
    if (getHeapStatistics().heap_size_limit > limit) parent.post({ kind: "out-of-memory" });
    else systemClock.schedule(HEAP_CHECK_MS, check);
  };
  check();
}

/** Why the heap of this worker does not have the limit that it was started with; undefined if it has. */
export function heapLimitOverride(): string | undefined {
  const { maxOldGenerationSizeMb, maxYoungGenerationSizeMb = 0 } = resourceLimits;
  if ("Bun" in globalThis || maxOldGenerationSizeMb === undefined) return "this runtime has no heap limit for threads";
  const totalMb = Math.round(getHeapStatistics().heap_size_limit / 2 ** 20);
  if (Math.abs(totalMb - maxOldGenerationSizeMb - maxYoungGenerationSizeMb) <= 1) return undefined;
  return `a V8 flag of the process, such as --max-old-space-size, sets each thread's heap to ${totalMb} MB in total`;
}

/**
 * Resolves when the main thread has received what this worker has printed. Node.js passes output on piece by piece,
 * and drops the rest when the worker is terminated.
 */
export async function flushOutput(): Promise<void> {
  if ("Deno" in globalThis) return;
  const pending = [process.stdout, process.stderr].filter((stream) => stream.writableLength > 0);
  await Promise.all(pending.map((stream) => new Promise((written) => stream.write("", written))));
}

/** The ports to transfer. The cast is needed because Node.js declares its own `MessagePort` type. */
function transferOf(message: ToMain | ToThread): never[] {
  return message.kind === "dial" ? portsOf(message) as never[] : [];
}
