/**
 * The store's side of backups, exports and imports. The threads' side is in `worker/`.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import { IMPORT_CHUNK_BYTES, readImport } from "../import_source.ts";
import { storeError } from "./store_error.ts";
import type { SqliteThread } from "./thread.ts";

/** The context of a backup, export or import. */
export interface Transfer {
  readonly thread: SqliteThread;
  /** The store's file. */
  readonly path: string;
  /** Aborted when the store is closed, or the caller gives up. */
  readonly signal: AbortSignal;
  readonly onProgress?: ((count: number) => void) | undefined;
}

/** Copies the store to `target` in another thread, so that commits continue. */
export async function writeBackup(target: string, { thread, path, signal, onProgress }: Transfer): Promise<void> {
  const reader = thread.startOther(onProgress);
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const requestStop = () => void Atomics.store(stop, 0, 1);
  try {
    await reader.open({ path, isReader: true });
    signal.addEventListener("abort", requestStop);
    signal.throwIfAborted();
    await reader.ask("copy", { path: target, stop });
  } catch (error) {
    signal.throwIfAborted();
    throw storeError(`Cannot write the backup ${target}`, error);
  } finally {
    signal.removeEventListener("abort", requestStop);
    await reader.close(undefined);
  }
}

/** Streams an export from another thread. `onStart` receives a promise that resolves when that thread has closed. */
export function exportStream(
  { thread, path, signal }: Transfer,
  onStart: (ended: Promise<void>) => void,
): ReadableStream<Uint8Array<ArrayBuffer>> {
  const ended = Promise.withResolvers<void>();
  let reader: SqliteThread | undefined;

  async function end(): Promise<void> {
    signal.removeEventListener("abort", end);
    await reader?.close(signal.reason).catch(ignore("A reader has nothing to lose"));
    ended.resolve();
  }

  function errorFor(cause: unknown): unknown {
    return signal.aborted ? signal.reason : storeError(`Cannot read ${path}`, cause);
  }

  async function pull(controller: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>>): Promise<void> {
    try {
      const bytes = await reader!.ask("export");
      if (bytes !== undefined) return controller.enqueue(bytes);
      controller.close();
    } catch (error) {
      controller.error(errorFor(error));
    }
    await end();
  }

  return new ReadableStream(
    {
      async start(controller) {
        signal.throwIfAborted();
        signal.addEventListener("abort", end);
        onStart(ended.promise);
        reader = thread.startOther();
        try {
          await reader.open({ path, isReader: true });
        } catch (error) {
          await end();
          throw errorFor(error);
        }
        // The first chunk takes the snapshot, which must happen now, not when the consumer starts reading.
        await pull(controller);
      },
      pull,
      cancel: end,
    },
    { highWaterMark: 0 },
  );
}

/** Stages the lines of an export in the store's thread, and calls `commit` once all have arrived. */
export async function importStream(
  lines: ReadableStream<Uint8Array>,
  { thread, path, signal, onProgress }: Transfer,
  commit: () => Promise<void>,
): Promise<void> {
  /** Aborts reading as soon as a line is rejected, even while waiting for the source's next chunk. */
  const stagingFailed = new AbortController();
  let chunks: Uint8Array[] = [];
  let waitingBytes = 0;
  /** Pending while the thread stages chunks. Each request waits for the disk, so new chunks are batched meanwhile. */
  let staging: Promise<void> | undefined;

  async function stage(): Promise<void> {
    while (chunks.length > 0) {
      signal.throwIfAborted();
      const next = chunks;
      chunks = [];
      waitingBytes = 0;
      const lineCount = await thread.ask("import", next);
      onProgress?.(lineCount);
    }
    staging = undefined;
  }

  try {
    for await (const bytes of readImport(lines, AbortSignal.any([signal, stagingFailed.signal]))) {
      chunks.push(bytes);
      waitingBytes += bytes.length;
      if (staging === undefined) {
        staging = stage();
        staging.catch((error) => stagingFailed.abort(error));
      }
      if (waitingBytes >= IMPORT_CHUNK_BYTES) await staging;
    }
    await staging;
    signal.throwIfAborted();
    await commit();
  } catch (error) {
    chunks = [];
    await thread.ask("dropImport").catch(ignore("The next import or open drops the staged lines"));
    signal.throwIfAborted();
    if (error instanceof TypeError) throw error;
    throw storeError(`Cannot import into ${path}`, error);
  }
}
