/**
 * The lock that keeps a second store from opening a file.
 *
 * It has two parts. An open transaction in an empty database locks on every runtime, but POSIX releases that lock when
 * other code in the process reads the file, say to archive the folder. The second part survives that: a lock of the
 * handle on Deno, and the name of a socket on Node.js and Bun on Linux. Where both fail, `lock_stamp.ts` notices.
 * @module
 */

// deno-lint-ignore-file no-process-global -- The thread's program has no imports but `node:sqlite`.

import { DatabaseSync } from "node:sqlite";
import { STAMP_VALID_MS, stampOf } from "../lock_stamp.ts";
import { isNode, locksBySocket, type OpenFile } from "../platform.ts";
import type { LockedFile } from "../requests.ts";
import { hasCode, SQLITE_BUSY } from "../result_codes.ts";
import { fileError, files, fullNameOf, hasLog, infoOf } from "./files.ts";
import { sleep } from "./time.ts";

/** A lock that is held until it is released or the process exits. */
export interface Lock {
  release(): Promise<void>;
}

/** Locks the store at `name`, whose file need not exist yet. */
export async function lockStore(name: string): Promise<readonly [Lock, LockedFile]> {
  const path = fullNameOf(name);
  if (infoOf(path)?.isFolder) throw fileError("Unusable", "it is a folder; add the name of a file");
  const lock = await tryLock(`${path}-lock`);
  if (lock === undefined) throw Object.assign(new Error("The file is locked"), { errcode: SQLITE_BUSY });
  try {
    const stamp = stampOf(files, path);
    // After this, an earlier owner looks at the stamp before its next answer.
    sleep(STAMP_VALID_MS);
    return [lock, { path, stamp, hasLog: infoOf(path) !== undefined && hasLog(path) }];
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Locks and stamps an empty file, creating it if necessary. Returns undefined if somebody else holds the lock. */
export async function tryLock(path: string): Promise<Lock | undefined> {
  const database = connectTo(path);
  let file: OpenFile | undefined;
  let socket: Lock | undefined;
  async function release(): Promise<undefined> {
    await socket?.release();
    // In this order, no other store of this process can have taken a lock that closing the handle would release.
    file?.close();
    if (database.isOpen) database.close();
  }
  try {
    for (const sql of ["pragma journal_mode = memory", "begin immediate"]) database.prepare(sql).all();
    file = files.open(path, "write");
    if (file.tryLock?.() === false) {
      // On some systems the two kinds of lock exclude each other. There the second one is enough.
      database.close();
      if (!file.tryLock()) return await release();
    }
    if (locksBySocket()) {
      socket = await trySocket(`\0cinema-lock-${files.identify(path)}`);
      if (socket === undefined) return await release();
    }
    file.truncate();
    return { release };
  } catch (error) {
    await release();
    if (hasCode(error, SQLITE_BUSY)) return undefined;
    throw error;
  }
}

function connectTo(path: string): DatabaseSync {
  try {
    return new DatabaseSync(path);
  } catch (error) {
    // SQLite does not say why it cannot create a file, but the system does.
    if (infoOf(path) === undefined) files.touch(path);
    throw error;
  }
}

/** Takes a name in Linux's abstract namespace, which is no file and no port. Undefined if somebody else has it. */
async function trySocket(name: string): Promise<Lock | undefined> {
  try {
    return isNode() ? await listenOnNode(name) : listenOnBun(name);
  } catch (error) {
    // A process that may not listen has only the first part of the lock.
    return (error as { code?: string }).code === "EADDRINUSE" ? undefined : { release: () => Promise.resolve() };
  }
}

function listenOnNode(name: string): Promise<Lock> {
  const server = process.getBuiltinModule("node:net").createServer((socket) => socket.destroy());
  return new Promise((resolve, reject) => {
    server.on("error", reject);
    server.listen({ path: name, exclusive: true }, () => {
      resolve({ release: () => new Promise((closed) => server.close(() => closed())) });
    });
  });
}

/** As much of Bun's own sockets as is used here. */
interface BunSockets {
  listen(options: { unix: string; socket: object }): { stop(closesConnections: boolean): void };
}

/** Bun has `node:net` too, but needs about 10 ms to load it. */
function listenOnBun(name: string): Lock {
  const { Bun } = globalThis as unknown as { Bun: BunSockets };
  const socket = { open: (connection: { terminate(): void }) => connection.terminate(), data(): void {} };
  const listener = Bun.listen({ unix: name, socket });
  return { release: () => Promise.resolve(listener.stop(true)) };
}
