/**
 * The program of the thread that owns a SQLite connection. The library does not import this folder: `deno task generate
 * worker` compiles it into the text in `../gen/program.ts`.
 * @module
 */

import { type Channel, isNode, startThread } from "../platform.ts";
import { failureOf, type Requests, type StartRequest, type ThreadReply } from "../requests.ts";
import { CHANNEL_REQUESTS, type ChannelMemory, type ChannelServer, serveChannel } from "../shared_memory_channel.ts";
import { copyDatabase } from "./backup.ts";
import { FileConnection } from "./connection.ts";
import { exportChunks } from "./export.ts";
import { checkLog } from "./files.ts";
import { Import } from "./import.ts";
import { type Lock, lockStore } from "./lock.ts";
import { prepareRows } from "./pages.ts";
import { textOfRows } from "./prepared.ts";

/** The port to the thread that started this one. */
let parentPort: MessagePort;
/** Where replies go: to the parent thread, or to the port that the parent has handed over. */
let replyPort: MessagePort;
let channel: ChannelMemory | undefined;
let lock: Lock | undefined;
let connection: FileConnection;
let activeExport: ReturnType<typeof exportChunks> | undefined;
let activeImport: Import | undefined;

const requests: Requests = {
  async lock(name) {
    const [taken, file] = await lockStore(name);
    lock = taken;
    return file;
  },
  checkLog,
  open(request) {
    channel = request.slot;
    connection = new FileConnection(request.path, request.isReader);
    if (!request.isReader) connection.checkHardLinks();
  },
  run: (texts) => connection.run(texts),
  query: (sql) => textOfRows(prepareRows(connection.database, sql).all()),
  prepare: (setup) => connection.prepare(setup),
  write(steps) {
    connection.checkBeforeWrite();
    const text = typeof steps === "string" ? steps : steps.map((piece) => new TextDecoder().decode(piece)).join("\0");
    const stopped = connection.statements.write(text);
    if (stopped !== undefined) return stopped;
    // Start waking the main thread now, because that takes longer than the file check below. The commit is acknowledged
    // only after the check.
    if (channel !== undefined) Atomics.notify(channel.answered, 0);
    connection.checkAfterCommit();
    return undefined;
  },
  read: (groupsAsJson) => connection.statements.read(JSON.parse(groupsAsJson)),
  emptyLog: () => connection.emptyLog(),
  freeze: () => connection.freeze(),
  thaw: () => connection.thaw(),
  copy: (request) => copyDatabase(connection.database, request, (pages) => replyPort.postMessage([0, pages])),
  export: () => (activeExport ??= exportChunks(connection.database)).next().value,
  import(chunks) {
    connection.checkFiles();
    return (activeImport ??= new Import(connection)).take(chunks);
  },
  endImport(id) {
    connection.checkFiles();
    const row = (activeImport ??= new Import(connection)).end(id);
    activeImport = undefined;
    connection.checkAfterCommit();
    return row;
  },
  dropImport() {
    const dropped = activeImport;
    activeImport = undefined;
    dropped?.drop();
  },
  start: startReader,
  async close() {
    try {
      // Undefined if opening failed.
      (connection as FileConnection | undefined)?.close();
    } finally {
      await lock?.release();
    }
  },
};

async function startReader({ program, port }: StartRequest): Promise<void> {
  // The reader thread opens the database by path, so verify that the path still leads to the same files.
  connection.checkPath();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const reader: Channel = startThread<ThreadReply>(
    program,
    ([id]) => id === 0 ? reader.postMessage(port, [port]) : resolve(),
    (why) => reject(new Error(why)),
  );
  await promise.finally(() => reader.close());
}

const server: ChannelServer = {
  perform: (name, argument) => requests[name as keyof Requests](argument as never),
  reply(id, result) {
    if (result instanceof Uint8Array) replyPort.postMessage([id, result], [result.buffer as ArrayBuffer]);
    else replyPort.postMessage([id, result]);
  },
  fail: (id, error) => replyPort.postMessage([id, undefined, failureOf(error)]),
};

async function handleMessage(data: MessageEvent["data"]): Promise<void> {
  if (data instanceof MessagePort) return listenOn(data);
  const [id, name, argument] = data;
  try {
    const result = server.perform(name, argument);
    server.reply(id, result instanceof Promise ? await result : result);
  } catch (error) {
    server.fail(id, error);
  }
  if (channel !== undefined && CHANNEL_REQUESTS.includes(name)) serveChannel(channel, id, server);
  // A closed reader thread notifies its parent, which then terminates it.
  if (name === "close" && replyPort !== parentPort) parentPort.postMessage([id]);
}

/** A port of Node.js is also an event emitter. */
type Port = MessagePort & { on?(event: "message", listener: (data: unknown) => void): void };

function listenOn(port: Port): void {
  replyPort = port;
  // For `onmessage`, Node.js first loads its HTTP client, which defines `MessageEvent`. That takes about 45 ms.
  if (isNode()) port.on!("message", handleMessage);
  else port.onmessage = ({ data }) => handleMessage(data);
  port.postMessage([0]);
}

/** Serves the requests that arrive from the parent thread. */
export function serve(parent: MessagePort): void {
  parentPort = parent;
  listenOn(parent);
}
