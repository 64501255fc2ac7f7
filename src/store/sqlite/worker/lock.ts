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
    // Wait until a previous owner's cached check of the lock file expires, so that it cannot send a stale reply.
    sleep(STAMP_VALID_MS);
    return [lock, { path, stamp, hasLog: infoOf(path) !== undefined && hasLog(path) }];
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Locks an empty file, creating it if needed, and updates its mtime. Returns undefined if it is already locked. */
export async function tryLock(path: string): Promise<Lock | undefined> {
  const database = connectTo(path);
  let file: OpenFile | undefined;
  let socket: Lock | undefined;
  async function release(): Promise<undefined> {
    await socket?.release();
    // Close the file handle before the database. Closing a handle drops all POSIX locks that this process has on the
    // file. If the database were closed first, another store could take its lock, and then lose it here.
    file?.close();
    if (database.isOpen) database.close();
  }
  try {
    for (const sql of ["pragma journal_mode = memory", "begin immediate"]) database.prepare(sql).all();
    file = files.open(path, "write");
    if (file.tryLock?.() === false) {
      // On some systems SQLite's lock conflicts with the file handle's lock. There the handle's lock alone is enough.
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
    // SQLite does not report why it cannot create a file, so try to create it directly to get the system's error.
    if (infoOf(path) === undefined) files.touch(path);
    throw error;
  }
}

/** Locks by binding a Linux abstract socket, which needs no file or port. Returns undefined if the name is taken. */
async function trySocket(name: string): Promise<Lock | undefined> {
  try {
    return isNode() ? await listenOnNode(name) : listenOnBun(name);
  } catch (error) {
    // If the process is not allowed to listen, continue with only the SQLite lock.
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

/** The subset of Bun's socket API that this module uses. */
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
