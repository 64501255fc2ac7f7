/**
 * Generated from `../worker/` by `deno task generate worker`. Do not edit.
 * @module
 */

/** The program of the SQLite thread: a function of the port to its parent, `node:sqlite` and `node:path`. */
export const PROGRAM: string = `(parent, sqlite, paths) => {
var thread = (function (exports, paths, sqlite) {
'use strict';

// platform.ts
function isNode() {
return typeof Deno === "undefined" && process.versions["bun"] === undefined;
}
const DENO_LOADER = \`import * as paths from "node:path";
import * as sqlite from "node:sqlite";
onmessage = async ({ data }) => {
let main;
try {
main = (0, eval)(data);
} catch {
main = (await import("data:text/javascript," + encodeURIComponent("export default " + data))).default;
}
main(self, sqlite, paths);
};\`;
function startThread(main, onMessage, failed) {
if (isNode()) return startOnNode(main, onMessage, failed);
const worker = typeof Deno !== "undefined" ? startOnDeno(main) : startOnBun(main, failed);
worker.onmessage = ({ data })=>onMessage(data);
worker.onerror = (event)=>{
event.preventDefault();
failed(event.message);
};
return {
postMessage: (message, transfer)=>worker.postMessage(message, transfer),
close: ()=>worker.terminate()
};
}
function startOnDeno(main) {
const worker = new Worker(\`data:text/javascript,\${encodeURIComponent(DENO_LOADER)}\`, {
type: "module"
});
worker.postMessage(main);
return worker;
}
function startOnBun(main, failed) {
const text = \`(\${main})(self, process.getBuiltinModule("node:sqlite"), process.getBuiltinModule("node:path"))\`;
const url = URL.createObjectURL(new Blob([
text
], {
type: "text/javascript"
}));
const worker = new Worker(url);
worker.addEventListener("close", ()=>{
URL.revokeObjectURL(url);
failed("it exited unexpectedly");
});
return worker;
}
function startOnNode(main, onMessage, failed) {
const threads = process.getBuiltinModule("node:worker_threads");
const text = \`const load = process.getBuiltinModule;
(\${main})(load("node:worker_threads").parentPort, load("node:sqlite"), load("node:path"))\`;
const isolation = process.permission === undefined ? {
execArgv: [
"--no-warnings"
],
env: {}
} : {};
const worker = new threads.Worker(text, {
eval: true,
...isolation
});
worker.on("message", (message)=>Array.isArray(message) && onMessage(message));
worker.on("error", (error)=>failed(error.message));
worker.on("exit", ()=>failed("it exited unexpectedly"));
return {
postMessage: (message, transfer)=>worker.postMessage(message, transfer),
close: ()=>worker.terminate()
};
}
function locksBySocket() {
return typeof Deno === "undefined" && process.platform === "linux";
}
function platformFiles() {
return typeof Deno !== "undefined" ? denoFiles() : nodeFiles();
}
function denoFiles() {
return {
realPath: Deno.realPathSync,
lstat (path) {
const { mtime, isDirectory, nlink } = Deno.lstatSync(path);
return {
changedAt: mtime?.getTime() ?? NaN,
isFolder: isDirectory,
names: nlink ?? 1
};
},
identify (path) {
const { dev, ino } = Deno.lstatSync(path);
return \`\${dev}-\${ino}\`;
},
readLink: Deno.readLinkSync,
makeFolders: (path)=>Deno.mkdirSync(path, {
recursive: true
}),
touch: (path)=>Deno.writeTextFileSync(path, "", {
append: true
}),
rename: Deno.renameSync,
remove: Deno.removeSync,
open (path, mode) {
const file = Deno.openSync(path, {
read: true,
write: mode === "write"
});
return {
...readableBy((bytes, position)=>{
file.seekSync(position, Deno.SeekMode.Start);
return file.readSync(bytes) ?? 0;
}),
isDeleted: ()=>file.statSync().nlink === 0,
tryLock: ()=>file.tryLockSync(true),
truncate: ()=>file.truncateSync(),
sync: ()=>file.syncSync(),
close: ()=>file.close()
};
}
};
}
function nodeFiles() {
const fs = process.getBuiltinModule("node:fs");
return {
realPath: fs.realpathSync,
lstat (path) {
const info = fs.lstatSync(path);
return {
changedAt: info.mtimeMs,
isFolder: info.isDirectory(),
names: info.nlink
};
},
identify (path) {
const { dev, ino } = fs.lstatSync(path, {
bigint: true
});
return \`\${dev}-\${ino}\`;
},
readLink: fs.readlinkSync,
makeFolders: (path)=>fs.mkdirSync(path, {
recursive: true
}),
touch: (path)=>fs.appendFileSync(path, ""),
rename: fs.renameSync,
remove: fs.unlinkSync,
open (path, mode) {
const file = fs.openSync(path, mode === "write" ? "r+" : "r");
return {
...readableBy((bytes, position)=>fs.readSync(file, bytes, 0, bytes.length, position)),
isDeleted: ()=>fs.fstatSync(file).nlink === 0,
truncate: ()=>fs.ftruncateSync(file),
sync: ()=>fs.fsyncSync(file),
close: ()=>fs.closeSync(file)
};
}
};
}
function readableBy(readSome) {
return {
read (position, length) {
const bytes = new Uint8Array(length);
for(let done = 0; done < length;){
const count = readSome(bytes.subarray(done), position + done);
if (count === 0) return undefined;
done += count;
}
return new DataView(bytes.buffer);
}
};
}
function unlessMissing(operation) {
try {
return operation();
} catch (error) {
const { code } = error;
if (code === "ENOENT") return undefined;
throw error;
}
}

// requests.ts
function failureOf(error) {
const { message, errcode = -1, name, code } = error;
return {
message,
code: errcode,
name: name === "Error" ? code ?? name : name
};
}

// shared_memory_channel.ts
const RESULT_LENGTH_MAX = 8_192;
const CHANNEL_REQUESTS = [
"write",
"read"
];
const encoder = new TextEncoder();
const decoder = new TextDecoder();
function serveChannel(memory, lastId, { perform, reply, fail }) {
const WAIT_MS = 5;
const { state, request, posted, answered, resultLength, bytes } = memory;
Atomics.store(state, 0, -1);
for(let id = lastId + 1;; id++){
if (Atomics.load(posted, 0) === (lastId | 0)) Atomics.wait(state, 0, -1, WAIT_MS);
const length = Atomics.exchange(state, 0, 0);
if (length <= 0) return;
try {
const result = perform(CHANNEL_REQUESTS[request[0]], textIn(bytes, length));
if (lengthOf(result) > RESULT_LENGTH_MAX) return reply(id, result);
resultLength[0] = result === undefined ? 0 : encoder.encodeInto(JSON.stringify(result), bytes).written;
} catch (error) {
return fail(id, error);
}
Atomics.store(state, 0, -1);
Atomics.store(answered, 0, id);
Atomics.notify(answered, 0);
}
}
function textIn(bytes, length) {
return decoder.decode(bytes.slice(0, length));
}
function lengthOf(result) {
if (Array.isArray(result)) return result.reduce((sum, part)=>sum + lengthOf(part), 1);
return typeof result === "string" ? result.length + 1 : 1;
}

// header.ts
const HEADER_BYTES = 100;
const PAGE_BYTES_MAX = 65_536;
function headerOf(bytes) {
const pageBytes = bytes.getUint16(16) === 1 ? PAGE_BYTES_MAX : bytes.getUint16(16);
return {
pageBytes,
usableBytes: pageBytes - bytes.getUint8(20),
usesLog: bytes.getUint8(19) === 2,
lastPage: bytes.getUint32(28),
firstFreeTrunk: bytes.getUint32(32),
hasMap: bytes.getUint32(52) !== 0
};
}

// chain.ts
const NEXT_CHAIN_LINK = "chain = 'chain:' || substr(chain, -16) || hex(randomblob(8))";
const ADD_CHAIN_LINK = \`update shard set \${NEXT_CHAIN_LINK}\`;
const NEW_CHAIN = "update shard set chain = 'chain:' || hex(randomblob(16))";
const NO_TRANSACTION_ID = "0000000000000000";
const [SHARD_PAGE, SHARD_PAGE_WITHOUT_MAP] = [
3,
2
];
const LOG_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
function isForeignLog(log, head) {
const header = head.length < HEADER_BYTES ? undefined : headerOf(new DataView(head.buffer, head.byteOffset));
const shardPage = header?.hasMap === false ? SHARD_PAGE_WITHOUT_MAP : SHARD_PAGE;
const [, latest] = linkOf(header && pageIn(head, shardPage, header.pageBytes));
let hasLinks = false;
for (const [number, page] of shardPageCandidatesIn(log)){
const link = linkOf(page);
if (number !== shardPage && link[1] === NO_TRANSACTION_ID) continue;
if (link.includes(latest) && header?.usesLog !== false) return false;
hasLinks = true;
}
return hasLinks;
}
function pageIn(head, number, pageBytes) {
const end = number * pageBytes;
return pageBytes === 0 || end > head.length ? undefined : new DataView(head.slice(end - pageBytes, end).buffer);
}
function linkOf(page) {
const row = page === undefined ? [] : new Uint8Array(page.buffer, page.byteOffset).subarray(page.getUint16(8));
const [, previous = NO_TRANSACTION_ID, own = NO_TRANSACTION_ID] = /chain:(\\w{16})(\\w{16})/.exec(String.fromCharCode(...row)) ?? [];
return [
previous,
own
];
}
function* shardPageCandidatesIn(log) {
const header = log.read(0, LOG_HEADER_BYTES);
if (header === undefined) return;
const isLittleEndian = header.getUint32(0) % 2 === 0;
let first = 0;
let second = 0;
function addToChecksum(bytes, from, to) {
for(let at = from; at < to; at += 8){
first = first + bytes.getUint32(at, isLittleEndian) + second >>> 0;
second = second + bytes.getUint32(at + 4, isLittleEndian) + first >>> 0;
}
}
function isChecksumAt(bytes, at) {
return bytes.getUint32(at) === first && bytes.getUint32(at + 4) === second;
}
addToChecksum(header, 0, 24);
if (!isChecksumAt(header, 24)) return;
const frameBytes = FRAME_HEADER_BYTES + header.getUint32(8);
for(let at = LOG_HEADER_BYTES;; at += frameBytes){
const frame = log.read(at, frameBytes);
if (frame === undefined) return;
addToChecksum(frame, 0, 8);
addToChecksum(frame, FRAME_HEADER_BYTES, frameBytes);
if (!isChecksumAt(frame, 16)) return;
const number = frame.getUint32(0);
if (number === SHARD_PAGE || number === SHARD_PAGE_WITHOUT_MAP) {
yield [
number,
new DataView(frame.buffer, FRAME_HEADER_BYTES)
];
}
}
}

// files.ts
const files = platformFiles();
function fileError(name, message) {
return Object.assign(new Error(message), {
name
});
}
function infoOf(path) {
return unlessMissing(()=>files.lstat(path));
}
function remove(path) {
if (infoOf(path) !== undefined) files.remove(path);
}
function fullNameOf(path) {
const existing = unlessMissing(()=>files.realPath(path));
if (existing !== undefined) return existing;
const folder = paths.dirname(path);
if (infoOf(path) === undefined) {
files.makeFolders(folder);
return paths.join(files.realPath(folder), paths.basename(path));
}
const link = files.readLink(path);
const target = paths.isAbsolute(link) ? link : \`\${files.realPath(folder)}/\${link}\`;
if (infoOf(paths.dirname(target)) !== undefined) return fullNameOf(target);
throw fileError("Unusable", \`it is a link to \${link}, whose folder does not exist\`);
}
function hasLog(path) {
return readLog(path, (log)=>log.read(0, 1) !== undefined) ?? false;
}
function readLog(path, read) {
const log = unlessMissing(()=>files.open(\`\${path}-wal\`, "read"));
try {
return log && read(log);
} finally{
log?.close();
}
}
function checkLog({ path, head }) {
if (!readLog(path, (log)=>isForeignLog(log, head))) return;
const cause = \`\${path}-wal belongs to another copy of this file, as when a backup is copied over a store that crashed\`;
throw fileError("Damaged", \`\${cause}; delete that log to use the file as it is\`);
}

// lock_stamp.ts
const STAMP_VALID_MS = 1;
function stampOf(files, path) {
try {
return \`\${files.identify(\`\${path}-lock\`)} \${files.lstat(\`\${path}-lock\`).changedAt}\`;
} catch  {
return "";
}
}

// result_codes.ts
const SQLITE_BUSY = 5;
const SQLITE_IOERR = 10;
const SQLITE_CONSTRAINT = 19;
function primaryCode(extended) {
return extended & 0xff;
}
function hasCode(error, code) {
return primaryCode(error.errcode ?? 0) === code;
}

// time.ts
function nowMs() {
return performance.now();
}
function repeat(act, intervalMs) {
let signal;
function wait() {
signal = AbortSignal.timeout(intervalMs);
signal.addEventListener("abort", tick);
}
function tick() {
wait();
act();
}
wait();
return ()=>signal.removeEventListener("abort", tick);
}
function sleep(durationMs) {
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
}

// lock.ts
async function lockStore(name) {
const path = fullNameOf(name);
if (infoOf(path)?.isFolder) throw fileError("Unusable", "it is a folder; add the name of a file");
const lock = await tryLock(\`\${path}-lock\`);
if (lock === undefined) throw Object.assign(new Error("The file is locked"), {
errcode: SQLITE_BUSY
});
try {
const stamp = stampOf(files, path);
sleep(STAMP_VALID_MS);
return [
lock,
{
path,
stamp,
hasLog: infoOf(path) !== undefined && hasLog(path)
}
];
} catch (error) {
await lock.release();
throw error;
}
}
async function tryLock(path) {
const database = connectTo(path);
let file;
let socket;
async function release() {
await socket?.release();
file?.close();
if (database.isOpen) database.close();
}
try {
for (const sql of [
"pragma journal_mode = memory",
"begin immediate"
])database.prepare(sql).all();
file = files.open(path, "write");
if (file.tryLock?.() === false) {
database.close();
if (!file.tryLock()) return await release();
}
if (locksBySocket()) {
socket = await trySocket(\`\\0cinema-lock-\${files.identify(path)}\`);
if (socket === undefined) return await release();
}
file.truncate();
return {
release
};
} catch (error) {
await release();
if (hasCode(error, SQLITE_BUSY)) return undefined;
throw error;
}
}
function connectTo(path) {
try {
return new sqlite.DatabaseSync(path);
} catch (error) {
if (infoOf(path) === undefined) files.touch(path);
throw error;
}
}
async function trySocket(name) {
try {
return isNode() ? await listenOnNode(name) : listenOnBun(name);
} catch (error) {
return error.code === "EADDRINUSE" ? undefined : {
release: ()=>Promise.resolve()
};
}
}
function listenOnNode(name) {
const server = process.getBuiltinModule("node:net").createServer((socket)=>socket.destroy());
return new Promise((resolve, reject)=>{
server.on("error", reject);
server.listen({
path: name,
exclusive: true
}, ()=>{
resolve({
release: ()=>new Promise((closed)=>server.close(()=>closed()))
});
});
});
}
function listenOnBun(name) {
const { Bun } = globalThis;
const socket = {
open: (connection)=>connection.terminate(),
data () {}
};
const listener = Bun.listen({
unix: name,
socket
});
return {
release: ()=>Promise.resolve(listener.stop(true))
};
}

// backup.ts
async function copyDatabase(database, { path, stop }, onProgress) {
for (const sql of [
"begin",
"select * from shard"
])database.prepare(sql).all();
const target = fullNameOf(path);
checkTargetAbsent(target);
const partialPath = \`\${target}-part\`;
const lock = await tryLock(\`\${partialPath}-lock\`);
if (lock === undefined) throw fileError("AlreadyExists", "another backup is being written to it");
try {
checkTargetAbsent(target);
removeDatabase(partialPath);
await sqlite.backup(database, partialPath, {
rate: 100,
progress ({ totalPages, remainingPages }) {
if (Atomics.load(stop, 0) !== 0) throw new Error("The backup was aborted");
onProgress(totalPages - remainingPages);
}
});
startChain(partialPath);
files.rename(partialPath, target);
syncFolderOf(target);
} finally{
removeDatabase(partialPath);
await lock.release();
remove(\`\${partialPath}-lock\`);
}
}
function checkTargetAbsent(path) {
const info = infoOf(path);
if (info === undefined) return;
const why = info.isFolder ? "it is a folder; add the name of a file" : "the file already exists; choose a new name";
throw fileError("AlreadyExists", why);
}
function startChain(path) {
const copy = new sqlite.DatabaseSync(path);
try {
for (const sql of [
NEW_CHAIN,
"pragma wal_checkpoint(truncate)"
])copy.prepare(sql).all();
} finally{
copy.close();
}
}
function syncFolderOf(path) {
try {
const folder = files.open(paths.dirname(path), "read");
try {
folder.sync();
} finally{
folder.close();
}
} catch  {}
}
function removeDatabase(path) {
for (const suffix of [
"",
"-journal",
"-wal",
"-shm"
])remove(path + suffix);
}

// limits.ts
const KIND_LENGTH_MAX = 100;
const KEY_LENGTH_MAX = 1_000;
const VALUE_LENGTH_MAX = 16_777_216;
const COLLECTION_NAME_LENGTH_MAX = 50;
const ROW_LENGTH_MAX = 1_048_576;
const PAGE_LENGTH = 1_048_576;

// pages.ts
const BATCH_ROWS_MAX = 250;
const LARGE_BYTES = 16_384;
let bindsNumberedParameters;
function prepareRows(database, sql) {
bindsNumberedParameters ??= canBindNumbers(database);
if (bindsNumberedParameters) return prepareArrays(database, sql);
const positions = [];
const unnumbered = sql.replaceAll(/\\?(\\d*)/g, (_, number)=>{
positions.push(Number(number) || Math.max(0, ...positions) + 1);
return "?";
});
const statement = prepareArrays(database, unnumbered);
const ordered = (parameters)=>positions.map((position)=>parameters[position - 1]);
return {
run: (...parameters)=>statement.run(...ordered(parameters)),
all: (...parameters)=>statement.all(...ordered(parameters))
};
}
function prepareArrays(database, sql) {
const statement = database.prepare(sql);
statement.setReturnArrays(true);
return statement;
}
function canBindNumbers(database) {
try {
database.prepare("select ?1").all(1);
return true;
} catch  {
return false;
}
}
class PagedQuery {
#withoutLargeValues;
#withLargeValues;
#batchRows = BATCH_ROWS_MAX;
constructor(database, sql){
const bounded = sql.replace(/\\/\\* large \\*\\/ (\\w+)/, \`iif(octet_length($1) > \${LARGE_BYTES}, null, $1)\`);
this.#withoutLargeValues = prepareRows(database, bounded);
this.#withLargeValues = prepareRows(database, sql);
}
next(parameters, limit) {
const size = Math.min(limit, this.#batchRows);
const rows = this.#withoutLargeValues.all(...parameters, size);
const firstLargeIndex = rows.findIndex((row)=>row[row.length - 1] === null);
this.#batchRows = firstLargeIndex === -1 ? Math.min(2 * this.#batchRows, BATCH_ROWS_MAX) : 1;
if (firstLargeIndex === -1) return {
rows,
isLast: rows.length < size
};
return {
rows: firstLargeIndex === 0 ? this.#withLargeValues.all(...parameters, 1) : rows.slice(0, firstLargeIndex),
isLast: false
};
}
}

// prepared.ts
function textOfRows(rows) {
let text = "";
for (const row of rows)text += \`\${row.join("\\0")}\\0\`;
return text;
}
class PreparedStatements {
#database;
#texts;
#prepared = [];
#paged = [];
#beginWriting;
#beginReading;
#commit;
#rollback;
constructor(database, texts){
this.#database = database;
this.#texts = texts;
this.#beginWriting = database.prepare("begin immediate");
this.#beginReading = database.prepare("begin");
this.#commit = database.prepare("commit");
this.#rollback = database.prepare("rollback");
}
write(steps) {
const parts = steps.split("\\0");
this.#beginWriting.run();
try {
let selected = "";
let at = 0;
for(let step = 0; at < parts.length; step++){
const name = parts[at];
const count = Number(parts[at + 1]);
const statement = this.#statementOf(parseInt(name));
const parameters = parts.slice(at + 2, at + 2 + count);
const suffix = name[name.length - 1];
if (suffix === "=") selected = statement.all(...parameters)[0]?.[0] ?? "";
else if (suffix === "+") statement.run(selected, ...parameters);
else if (statement.run(...parameters).changes === 0 && suffix === "!") {
this.#rollback.run();
return {
stoppedAt: step
};
}
at += 2 + count;
}
this.#commit.run();
return undefined;
} catch (error) {
if (this.#database.isTransaction) this.#rollback.run();
throw error;
}
}
read(groups) {
const results = [];
this.#beginReading.run();
try {
for(let length = 0; results.length < groups.length && length < PAGE_LENGTH;){
const texts = groups[results.length].map((query)=>this.#query(query));
results.push(texts);
for (const text of texts)length += text.length;
}
} catch (error) {
if (results.length === 0) throw error;
} finally{
if (this.#database.isTransaction) this.#commit.run();
}
return results;
}
#statementOf(number) {
return this.#prepared[number] ??= prepareRows(this.#database, this.#texts[number]);
}
#query([number, keys, ...parameters]) {
if (keys === 0) return textOfRows(this.#statementOf(number).all(...parameters));
const query = this.#paged[number] ??= new PagedQuery(this.#database, this.#texts[number]);
let text = "";
let length = 0;
for(let rowsLeft = parameters.pop();;){
const { rows, isLast } = query.next(parameters, rowsLeft);
for (const row of rows){
text += \`\${row.join("\\0")}\\0\`;
length += row.at(-1).length;
if (length >= PAGE_LENGTH) return text;
}
rowsLeft -= rows.length;
if (isLast || rowsLeft === 0) return text;
parameters.splice(-keys, keys, ...rows.at(-1).slice(0, keys));
}
}
}

// watch.ts
const SUFFIXES = [
"",
"-wal",
"-shm"
];
const TIMESTAMP_STEP_MS = 2_000;
class FileWatch {
#path;
#folder;
#folderId;
#ids;
#log;
#folderChange = {
changedAt: NaN,
seenAt: 0,
isSettled: false
};
constructor(path){
this.#path = path;
this.#folder = paths.dirname(path);
this.#folderId = this.#inspectFolder(files.identify);
this.#ids = new Map(SUFFIXES.map((suffix)=>[
suffix,
this.#idOf(suffix)
]));
this.#log = unlessMissing(()=>files.open(\`\${path}-wal\`, "read"));
}
findLost() {
const lost = SUFFIXES.find((suffix)=>!this.#isAtPath(suffix));
return lost === undefined || this.hasMoved() ? undefined : lost;
}
hasMoved() {
return this.#inspectFolder(files.identify) !== this.#folderId && !this.isLogDeleted();
}
isPathFree() {
return this.#idOf("") === undefined;
}
isLogDeleted() {
return this.#log?.isDeleted() ?? true;
}
hasRivalLog() {
return !this.#isAtPath("-wal") && hasLog(this.#path);
}
mayHaveLost() {
const changedAt = this.#inspectFolder(files.lstat)?.changedAt ?? NaN;
if (changedAt !== this.#folderChange.changedAt) {
this.#folderChange = {
changedAt,
seenAt: nowMs(),
isSettled: false
};
return true;
}
if (this.#folderChange.isSettled) return false;
this.#folderChange.isSettled = nowMs() - this.#folderChange.seenAt > TIMESTAMP_STEP_MS;
return this.isLogDeleted();
}
close() {
this.#log?.close();
}
#isAtPath(suffix) {
const id = this.#idOf(suffix);
return id !== undefined && id === this.#ids.get(suffix);
}
#idOf(suffix) {
try {
return unlessMissing(()=>files.identify(this.#path + suffix));
} catch (error) {
if (error.name === "NotCapable") return "unknown";
throw error;
}
}
#inspectFolder(inspect) {
try {
return inspect(this.#folder);
} catch  {
return undefined;
}
}
}

// connection.ts
const BUSY_MS = 5_000;
const EXCLUSIVE_WAIT_MS = 300;
const CHECK_INTERVAL_MS = 50;
const IDLE_CHECK_INTERVAL_MS = 500;
class FileConnection {
#path;
#database;
#setup;
#statements;
#watch;
#endIdleChecks;
#checkedAt = -Infinity;
#walStatus = "in-place";
#fatalError;
constructor(path, isReader){
this.#path = path;
this.#database = new sqlite.DatabaseSync(path, {
readOnly: isReader,
timeout: BUSY_MS
});
}
get database() {
return this.#database;
}
get statements() {
if (this.#fatalError !== undefined) throw this.#fatalError;
return this.#statements;
}
run(texts) {
try {
for (const sql of texts)this.#database.prepare(sql).all();
} catch (error) {
if (this.#database.isTransaction) this.#database.prepare("rollback").all();
throw error;
}
}
checkHardLinks() {
const names = infoOf(this.#path)?.names ?? 1;
if (names === 1 || this.#isOnlyConnection(EXCLUSIVE_WAIT_MS)) return;
const cause = \`the file has \${names} hard links and is in use, and two names would not share one log\`;
throw fileError("Locked", \`\${cause}; close the other connections, or use a symbolic link or a copy\`);
}
prepare(setup) {
this.#setup = setup;
this.run([
...setup.settings,
"begin immediate",
"commit"
]);
this.#statements = new PreparedStatements(this.#database, setup.statements);
this.#watch = new FileWatch(this.#path);
if (this.#watch.findLost() !== undefined) throw this.#lostLogError("-shm");
this.#endIdleChecks ??= repeat(()=>this.#checkIdle(), IDLE_CHECK_INTERVAL_MS);
}
emptyLog(waitMs = 0) {
const checkpoint = this.#database.prepare("pragma wal_checkpoint(truncate)");
return this.#withBusyTimeout(waitMs, ()=>checkpoint.get()["busy"] === 0);
}
freeze() {
this.checkPath();
if (!this.emptyLog()) return false;
this.run([
"begin immediate"
]);
const isEmpty = !hasLog(this.#path);
if (!isEmpty) this.run([
"rollback"
]);
return isEmpty;
}
thaw() {
this.run([
"rollback",
"pragma shrink_memory"
]);
}
checkFiles(waitMs = BUSY_MS) {
if (this.#fatalError !== undefined) throw this.#fatalError;
const watch = this.#watch;
const lost = watch.findLost();
if (lost === "") this.#failForMissingFile();
if (lost === undefined && this.#walStatus === "in-place") return;
const isFirstAttempt = this.#walStatus === "in-place";
this.#walStatus = "lost";
this.#checkNoReplacementWal();
if (this.emptyLog(isFirstAttempt ? waitMs : 0)) this.#walStatus = "saved";
if (this.#walStatus !== "saved" || !this.#isOnlyConnection(isFirstAttempt ? EXCLUSIVE_WAIT_MS : 0)) {
throw this.#lostLogError(lost ?? "-wal");
}
this.#checkNoReplacementWal();
this.#reconnect();
}
checkPath() {
if (this.#watch === undefined && this.#fatalError === undefined) return;
this.checkFiles();
if (this.#watch.hasMoved()) throw fileError("Unusable", "its folder was moved; open the store at its new path");
}
checkBeforeWrite() {
const now = nowMs();
if (this.#walStatus === "in-place" && now - this.#checkedAt < CHECK_INTERVAL_MS) return;
this.#checkedAt = now;
this.checkFiles();
}
checkAfterCommit() {
const watch = this.#watch;
if (!watch.mayHaveLost()) return;
try {
this.checkFiles();
} catch (error) {
if (this.#fatalError === undefined && this.#walStatus === "saved") return;
const isCommitGone = this.#fatalError !== undefined && this.#watch === watch && watch.isLogDeleted();
if (isCommitGone) throw error;
throw Object.assign(fileError("Damaged", error.message), {
errcode: SQLITE_IOERR
});
}
}
close() {
this.#endIdleChecks?.();
this.#checkIdle();
const isUnsaved = this.#fatalError === undefined && this.#walStatus === "lost" && this.#watch.isLogDeleted();
const reader = this.#fatalError === undefined ? undefined : this.#tryOpenReadOnly();
try {
if (this.#database.isOpen) this.#database.close();
} finally{
reader?.close();
this.#watch?.close();
}
if (isUnsaved) {
const cause = \`\${this.#path}-wal was deleted, and another connection's open transaction keeps it from being saved\`;
throw fileError("Damaged", \`\${cause}, so the latest changes may be lost\`);
}
}
#checkIdle() {
if (this.#watch === undefined || !this.#database.isOpen || this.#database.isTransaction) return;
try {
this.checkFiles(0);
} catch  {}
}
#failForMissingFile() {
const watch = this.#watch;
this.#fatalError = fileError("Damaged", "the file was deleted or replaced while it was open");
if (watch.isPathFree() && !watch.isLogDeleted()) this.emptyLog();
throw this.#fatalError;
}
#checkNoReplacementWal() {
if (!this.#watch.hasRivalLog()) return;
const cause = \`\${this.#path}-wal was replaced while the store was open, so its latest changes may be lost\`;
throw this.#fatalError = fileError("Damaged", \`\${cause}; stop the programs that use the file, and open it again\`);
}
#lostLogError(suffix) {
const cause = \`\${this.#path}\${suffix} was deleted or replaced while the file was open\`;
const remedy = "close all other connections to the file, including those of this process, and end its exports";
return fileError("Locked", \`\${cause}; \${remedy}\`);
}
#reconnect() {
try {
this.#watch.close();
this.#watch = undefined;
this.#database.close();
this.#database = new sqlite.DatabaseSync(this.#path, {
timeout: BUSY_MS
});
this.prepare(this.#setup);
this.#walStatus = "in-place";
} catch (error) {
throw this.#fatalError = error;
}
}
#isOnlyConnection(waitMs) {
const read = "select count(*) from sqlite_schema";
this.run([
read,
"pragma locking_mode = exclusive"
]);
try {
this.#withBusyTimeout(waitMs, ()=>this.run([
"begin exclusive",
"rollback"
]));
return true;
} catch (error) {
if (hasCode(error, SQLITE_BUSY)) return false;
throw error;
} finally{
this.run([
"pragma locking_mode = normal",
read
]);
}
}
#tryOpenReadOnly() {
let reader;
try {
if (this.#watch?.findLost() === "") return undefined;
reader = new sqlite.DatabaseSync(this.#path, {
readOnly: true
});
reader.prepare("pragma user_version").all();
} catch  {}
return reader;
}
#withBusyTimeout(waitMs, act) {
this.run([
\`pragma busy_timeout = \${waitMs}\`
]);
try {
return act();
} finally{
this.run([
\`pragma busy_timeout = \${BUSY_MS}\`
]);
}
}
}

// limits.ts
const ROW_KEY_LENGTH_MAX = 512;
const EVENT_IDS_PER_TURN = 1_024;

// row_keys.ts
const SUCCESSOR_SUFFIX = "\\x01";
const NUMBER_LENGTH = 17;
const TO_ESCAPE = /[\\0-\\x02\\ud7ff-\\uffff]/g;
const ESCAPED = /\\x02.|\\ud7ff..../g;
const COLLECTION_NAME_PATTERN = new RegExp(\`^[\\\\w.-]{1,\${COLLECTION_NAME_LENGTH_MAX}}$\`);
const SIGN_BIT = 0x80000000;
const HEX = Array.from({
length: 256
}, (_, byte)=>byte.toString(16).padStart(2, "0"));
const bits = new DataView(new ArrayBuffer(8));
function isCollectionName(name) {
return typeof name === "string" && COLLECTION_NAME_PATTERN.test(name);
}
function encodeKey(key) {
const text = Array.isArray(key) ? encodeArray(key) : encodePart(key);
if (text.length <= ROW_KEY_LENGTH_MAX) return text;
throw new RangeError(\`Cannot use the key \${JSON.stringify(key).slice(0, 50)}...: it takes \${text.length} characters in the store, and \` + \`the limit is \${ROW_KEY_LENGTH_MAX}. Use a hash of it, and keep the rest in the value\`);
}
function decodeKey(text) {
const isArray = text[0] === "t";
const parts = [];
for(let at = isArray ? 1 : 0; at < text.length;){
const isNumber = text[at] === "n";
const end = isNumber ? at + NUMBER_LENGTH : text.indexOf(SUCCESSOR_SUFFIX, at) + 1;
parts.push(isNumber ? decodeNumber(text, at + 1) : text.slice(at + 1, end - 1).replace(ESCAPED, unescapeUnit));
at = end || text.length;
}
return isArray ? parts : parts[0];
}
function encodeArray(parts) {
const texts = [
"t"
];
for (const part of parts)texts.push(encodePart(part));
return texts.join("");
}
function encodePart(part) {
if (typeof part === "string") return \`s\${part.replace(TO_ESCAPE, escapeUnit)}\${SUCCESSOR_SUFFIX}\`;
if (typeof part !== "number" || !Number.isFinite(part)) {
const shown = part instanceof Date ? "a Date" : typeof part === "object" && part !== null ? "an object" : part;
const rule = "a key is a string, a finite number, or a flat array of those";
throw new TypeError(\`Cannot use \${typeof part === "bigint" ? "a bigint" : String(shown)} in a key: \${rule}\`);
}
return \`n\${encodeNumber(part)}\`;
}
function encodeNumber(part) {
bits.setFloat64(0, part + 0);
const high = bits.getUint32(0);
const low = bits.getUint32(4);
return part < 0 ? \`\${hex(~high)}\${hex(~low)}\` : \`\${hex(high | SIGN_BIT)}\${hex(low)}\`;
}
function decodeNumber(text, at) {
const high = parseInt(text.slice(at, at + 8), 16);
const low = parseInt(text.slice(at + 8, at + 16), 16);
const isNegative = high < SIGN_BIT;
bits.setUint32(0, isNegative ? ~high : high - SIGN_BIT);
bits.setUint32(4, isNegative ? ~low : low);
return bits.getFloat64(0);
}
function hex(word) {
return HEX[word >>> 24] + HEX[word >>> 16 & 0xff] + HEX[word >>> 8 & 0xff] + HEX[word & 0xff];
}
function escapeUnit(unit) {
const code = unit.charCodeAt(0);
return code < 3 ? \`\\x02\${code}\` : \`\\ud7ff\${code.toString(16)}\`;
}
function unescapeUnit(escaped) {
return String.fromCharCode(parseInt(escaped.slice(1), 16));
}

// export_writer.ts
const EXPORT_VERSION = 6;
const IS_ACTOR_COLLECTION = "stream is not null and name not like '~%'";
const UNICODE_SAMPLE = "é€😀";
class ExportWriter {
#lines = 0;
#order = 0;
start() {
return this.#line(\`"format":"cinema-durable","version":\${EXPORT_VERSION},"unicode":"\${UNICODE_SAMPLE}"\`);
}
release(kind, { id, version, text }) {
const release = \`"release":\${JSON.stringify(id)},"version":\${version},"data":\${text}\`;
return this.#orderedLine(\`"kind":\${JSON.stringify(kind)},\${release}\`);
}
state(part, entityId, { seq, version, text, missing }) {
const missingField = missing === "" ? "" : \`,"missing":\${missing}\`;
return this.#line(\`\${kindAndKeyFields(entityId)},"\${part}":\${text || "null"},"seq":\${seq},"version":\${version}\${missingField}\`);
}
answered(entityId, { id, content, answer, at, until }) {
if (entityId.startsWith("cinema.shard/") && id === "crashes" && content === "") return "";
const key = \`"answered":\${JSON.stringify(id)},"content":\${JSON.stringify(content)}\`;
return this.#line(\`\${kindAndKeyFields(entityId)},\${key},"answer":\${answer},"at":\${at},"until":\${until}\`);
}
timer(entityId, { name, dueAt, text, version, tries }) {
const timer = \`"timer":\${JSON.stringify(name)},"dueAt":\${dueAt},"message":\${text}\`;
return this.#line(\`\${kindAndKeyFields(entityId)},\${timer}\${formatOptionalFields({
version,
tries
})}\`);
}
event(entityId, { name, seq, at, version, text }) {
const event = \`"event":\${JSON.stringify(name)},"seq":\${seq},"at":\${at},"version":\${version}\`;
return this.#orderedLine(\`\${kindAndKeyFields(entityId)},\${event},"data":\${text}\`);
}
projection(name) {
return this.#orderedLine(\`"projection":\${JSON.stringify(name)}\`);
}
tell({ target, text, version, tries, at }, isViaInbox = false) {
const via = isViaInbox ? ',"via":"inbox"' : "";
return this.#orderedLine(\`\${kindAndKeyFields(target)},"tell":\${text}\${formatOptionalFields({
version,
tries,
at
})}\${via}\`);
}
inbox(entityId, verb, text, idempotencyKey) {
const key = idempotencyKey === null ? "" : \`,"idempotencyKey":\${JSON.stringify(idempotencyKey)}\`;
return this.#orderedLine(\`\${kindAndKeyFields(entityId)},"inbox":\${JSON.stringify(verb)},"text":\${JSON.stringify(text)}\${key}\`);
}
job(entityId, { key: _key, serial: _serial, ...job }) {
return this.#orderedLine(\`\${kindAndKeyFields(entityId)},"job":\${JSON.stringify(job)}\`);
}
row(entityId, collection, { key, version, text }) {
const rowFields = \`"collection":\${JSON.stringify(collection)},"row":\${JSON.stringify(decodeKey(key))}\`;
return this.#line(\`\${kindAndKeyFields(entityId)},\${rowFields},"value":\${text},"version":\${version}\`);
}
end() {
return this.#line(\`"end":true,"lines":\${this.#lines + 1}\`);
}
#orderedLine(fields) {
return this.#line(\`\${fields},"order":\${++this.#order}\`);
}
#line(fields) {
this.#lines++;
return \`{\${fields}}\\n\`;
}
}
function kindAndKeyFields(entityId) {
const slash = entityId.indexOf("/");
return \`"kind":\${JSON.stringify(entityId.slice(0, slash))},"key":\${JSON.stringify(entityId.slice(slash + 1))}\`;
}
function formatOptionalFields(fields) {
return Object.entries(fields).map(([name, value])=>value ? \`,"\${name}":\${value}\` : "").join("");
}

// jobs.ts
const ADMITTED_STATES = [
"working",
"idle",
"ready",
"aside"
];

// turn.ts
function keyOf(entityId) {
return entityId.slice(entityId.indexOf("/") + 1);
}

// job_sql.ts
const JOB_COLUMNS = [
...[
"state",
"group_name",
"priority",
"place",
"run",
"version",
"since",
"lender",
"group_lender",
"flags"
]
];
const JOB_FIELDS = [
...JOB_COLUMNS,
"serial",
"stream"
].join(", ");
const RATED = 1;
const DISMISSED = 2;
function storedName(name) {
return name === undefined ? "" : JSON.stringify(name);
}
function jobValuesOf(job) {
const { state, group, priority, place = 0, run, version, since = run, lender, groupLender } = job;
const flags = (job.isRated ? RATED : 0) | (job.isDismissed ? DISMISSED : 0);
const lenders = [
storedName(lender),
storedName(groupLender)
];
return [
state,
storedName(group),
priority,
place,
run,
version,
since,
...lenders,
flags
];
}
function jobFrom(row) {
const [state, group, priority, place, run, version, since, lender, groupLender, flags, serial, entityId] = row;
const isReady = state === "ready";
return {
key: keyOf(entityId),
serial: Number(serial),
state: state,
group: JSON.parse(group),
priority: Number(priority),
place: isReady || Number(place) < 0 ? Number(place) : undefined,
run: Number(run),
version: Number(version),
since: isReady ? Number(since) : undefined,
lender: lender === "" ? undefined : JSON.parse(lender),
groupLender: groupLender === "" ? undefined : JSON.parse(groupLender),
isRated: Number(flags) & RATED ? true : undefined,
isDismissed: Number(flags) & DISMISSED ? true : undefined
};
}

// export.ts
const CHUNK_LENGTH = 262_144;
function* exportChunks(database) {
for (const sql of [
"begin",
"select * from shard"
])database.prepare(sql).all();
const encoder = new TextEncoder();
let text = "";
for (const line of linesOf(database)){
text += line;
if (text.length < CHUNK_LENGTH) continue;
yield encoder.encode(text);
text = "";
}
database.prepare("commit").run();
if (text !== "") yield encoder.encode(text);
}
function* linesOf(database) {
function* allPages(query, parameters, first) {
for(let cursor = first;;){
const batch = query.next([
...parameters,
...cursor
], Infinity);
yield* batch.rows;
if (batch.isLast) return;
cursor = batch.rows.at(-1).slice(0, first.length);
}
}
function scanTable(columns, table, ...first) {
const key = columns.split(", ").slice(0, first.length).join(", ");
const placeholders = first.map(()=>"?").join(", ");
const sql = \`select \${columns} from \${table} where (\${key}) > (\${placeholders}) order by \${key} limit ? + 0\`;
return allPages(new PagedQuery(database, sql), [], first);
}
const writer = new ExportWriter();
yield writer.start();
const releases = scanTable("kind, version, n, id, /* large */ text", "release", "", 0, 0, "");
for (const [kind, version, , id, text] of releases)yield writer.release(kind, {
id,
version,
text
});
for (const part of [
"state",
"snapshot"
]){
const states = scanTable("stream, seq, version, missing, /* large */ text", part, "");
for (const [entityId, seq, version, missing, text] of states){
yield writer.state(part, entityId, {
seq,
version,
text,
missing
});
}
}
const records = scanTable("stream, id, content, at, until, /* large */ answer", "answered", "", "");
for (const [entityId, id, content, at, until, answer] of records){
yield writer.answered(entityId, {
id,
content,
answer,
at,
until
});
}
const timers = scanTable("stream, name, cast(due_at as real), version, tries, /* large */ text", "timer", "", "");
for (const [entityId, name, dueAt, version, tries, text] of timers){
yield writer.timer(entityId, {
name,
dueAt,
text,
version,
tries
});
}
const cursors = [
...scanTable("id, projection", "cursor", -1, "")
];
const events = scanTable("id, stream, seq, version, name, at, /* large */ text", "event", 0);
for (const [id, entityId, seq, version, name, at, text] of events){
while(cursors.length > 0 && cursors[0][0] < id)yield writer.projection(cursors.shift()[1]);
yield writer.event(entityId, {
seq,
version,
name,
text,
at
});
}
for (const [, name] of cursors)yield writer.projection(name);
const tells = scanTable("position, n, target, version, tries, at, /* large */ text", "tell", 0, 0);
for (const [, , target, version, tries, at, text] of tells)yield writer.tell({
target,
text,
version,
tries,
at
});
for (const [, ...row] of scanTable(\`serial, \${JOB_FIELDS}\`, "job", 0)){
yield writer.job(\`\${row.at(-1)}\`, jobFrom(row));
}
const items = new PagedQuery(database, "select key, version, /* large */ text from item where collection = ? and key > ? order by key limit ? + 0");
const collections = \`(select * from collection where \${IS_ACTOR_COLLECTION})\`;
for (const [entityId, name, id] of scanTable("stream, name, id", collections, "", "")){
for (const [key, version, text] of allPages(items, [
id
], [
""
])){
yield writer.row(entityId, name, {
key,
version,
text
});
}
}
yield writer.end();
}

// inbox.ts
const INBOX_VERBS = [
"start",
"tell",
"cancel"
];

// line_fields.ts
const NAME_LENGTH_MAX = 10_000;
function lineError(line, why, name = "Invalid") {
return Object.assign(new Error(\`Line \${line}: \${why}\`), {
name
});
}
class LineFields {
line;
values;
constructor(line, values){
this.line = line;
this.values = values;
}
has(name) {
return name in this.values;
}
string(name, lengthMax) {
const text = this.values[name];
if (typeof text !== "string") throw this.error(name, "a string");
if (text.length > lengthMax) throw this.error(name, \`at most \${lengthMax} characters long\`);
if (text.includes("\\0") || !text.isWellFormed()) throw this.error(name, "free of \\\\0 and of lone surrogates");
return text;
}
integer(name, min = Number.MIN_SAFE_INTEGER, max = Number.MAX_SAFE_INTEGER) {
const value = this.values[name];
if (typeof value !== "number" || !Number.isInteger(value)) throw this.error(name, "an integer");
if (value < min) throw this.error(name, \`at least \${min}\`);
if (value > max) throw this.error(name, \`at most \${max}\`);
return value;
}
optionalInteger(name, min, max) {
return this.has(name) ? this.integer(name, min, max) : 0;
}
json(name, lengthMax = VALUE_LENGTH_MAX) {
if (!isObject(this.values[name])) throw this.error(name, "an object");
return this.anyJson(name, lengthMax);
}
anyJson(name, lengthMax) {
if (!this.has(name)) throw this.error(name, "a JSON value");
const text = JSON.stringify(this.values[name]);
if (text.length <= lengthMax) return text;
throw lineError(this.line, \`"\${name}" has \${text.length} characters: the limit is \${lengthMax}\`);
}
rowKey(name) {
try {
return encodeKey(this.values[name]);
} catch (error) {
throw lineError(this.line, \`"\${name}" is invalid. \${error.message}\`);
}
}
message(name) {
const text = this.json(name);
new LineFields(this.line, this.values[name]).string("type", NAME_LENGTH_MAX);
return text;
}
error(name, rule) {
const found = this.has(name) ? excerpt(JSON.stringify(this.values[name])) : "missing";
return lineError(this.line, \`"\${name}" must be \${rule}, but is \${found}\`);
}
}
function isObject(value) {
return typeof value === "object" && value !== null && !Array.isArray(value);
}
function excerpt(text) {
return text.length > 40 ? \`\${text.slice(0, 40).toWellFormed()}...\` : text;
}

// incoming_rows.ts
const INT_MAX = 2_147_483_647;
const JOB_STATES = [
"delayed",
"new",
"waiting",
...ADMITTED_STATES
];
function incomingRowOf(fields, counts) {
const columns = columnsOf(fields, counts);
const { part, stream: entityId = "", name = "", seq = 0 } = columns;
const { version = null, at = null, until = null, text = null, more = null, n = null, tries = null } = columns;
return [
fields.line,
part,
entityId,
name,
seq,
version,
at,
until,
text,
more,
n,
tries
];
}
function columnsOf(fields, counts) {
if (fields.has("projection")) {
return {
part: "projection",
name: fields.string("projection", KEY_LENGTH_MAX),
n: counts.events
};
}
const kind = fields.string("kind", KIND_LENGTH_MAX);
if (kind === "" || kind.includes("/")) throw fields.error("kind", 'a name without "/"');
if (fields.has("release")) return releaseColumns(fields, kind);
const entityId = \`\${kind}/\${fields.string("key", KEY_LENGTH_MAX)}\`;
if (fields.has("state")) return stateColumns(fields, entityId, "state");
if (fields.has("snapshot")) return stateColumns(fields, entityId, "snapshot");
if (fields.has("collection")) return collectionColumns(fields, entityId);
if (fields.has("job")) return jobColumns(fields, entityId);
if (fields.has("event")) return eventColumns(fields, entityId, counts);
if (fields.has("answered")) return idempotencyColumns(fields, entityId);
return messageColumns(fields, entityId, counts);
}
function releaseColumns(fields, kind) {
const name = fields.string("release", NAME_LENGTH_MAX);
const version = fields.integer("version", 0, INT_MAX);
return {
part: "release",
stream: kind,
name,
version,
text: fields.json("data", Infinity)
};
}
function stateColumns(fields, entityId, part) {
const text = part === "state" && fields.values[part] === null ? "" : fields.json(part);
const missing = fields.has("missing") ? JSON.stringify(fields.values["missing"]) : "";
const seq = fields.integer("seq", 0);
const version = fields.integer("version", 0, INT_MAX);
return {
part,
stream: entityId,
seq,
version,
text,
more: missing
};
}
function collectionColumns(fields, entityId) {
const { collection } = fields.values;
if (!isCollectionName(collection)) throw fields.error("collection", 'a short name of letters, digits and "_.-"');
const name = \`\${collection}/\${fields.rowKey("row")}\`;
const version = fields.integer("version", 0, INT_MAX);
return {
part: "row",
stream: entityId,
name,
version,
text: fields.anyJson("value", ROW_LENGTH_MAX)
};
}
function jobColumns(fields, entityId) {
const job = new LineFields(fields.line, JSON.parse(fields.json("job", NAME_LENGTH_MAX)));
const state = JOB_STATES.find((state)=>state === job.values["state"]);
if (state === undefined) throw job.error("state", \`one of \${JOB_STATES.join(", ")}\`);
const { priority, isRated, isDismissed } = job.values;
if (typeof priority !== "number") throw job.error("priority", "a number");
const nameIn = (field)=>{
if (typeof job.values[field] !== "string") throw job.error(field, "a string");
return job.values[field];
};
const values = jobValuesOf({
state,
group: nameIn("group"),
priority,
run: job.integer("run"),
version: job.integer("version", 0, INT_MAX),
place: job.optionalInteger("place"),
since: job.has("since") ? job.integer("since") : undefined,
lender: job.has("lender") ? nameIn("lender") : undefined,
groupLender: job.has("groupLender") ? nameIn("groupLender") : undefined,
isRated: isRated === true || undefined,
isDismissed: isDismissed === true || undefined
});
return {
part: "job",
stream: entityId,
text: JSON.stringify(values)
};
}
function eventColumns(fields, entityId, counts) {
const eventName = fields.string("event", NAME_LENGTH_MAX);
const seq = fields.integer("seq", 0);
const at = fields.integer("at");
const version = fields.integer("version", 0, INT_MAX);
return {
part: "event",
stream: entityId,
seq,
version,
at,
text: fields.json("data"),
more: eventName,
n: counts.events++
};
}
function idempotencyColumns(fields, entityId) {
const name = fields.string("answered", NAME_LENGTH_MAX);
const content = fields.string("content", NAME_LENGTH_MAX);
const at = fields.integer("at");
const until = fields.integer("until");
return {
part: "answered",
stream: entityId,
name,
at,
until,
text: fields.json("answer", Infinity),
more: content
};
}
function messageColumns(fields, entityId, counts) {
const version = fields.optionalInteger("version", -1, INT_MAX);
const tries = fields.optionalInteger("tries", 0, INT_MAX);
if (fields.has("timer")) {
const name = fields.string("timer", NAME_LENGTH_MAX);
const dueAt = Math.min(fields.integer("dueAt", undefined, Infinity), Number.MAX_SAFE_INTEGER);
return {
part: "timer",
stream: entityId,
name,
version,
at: dueAt,
text: fields.message("message"),
tries
};
}
if (fields.has("tell")) {
const at = fields.optionalInteger("at");
const via = fields.values["via"] === "inbox" ? "inbox" : null;
const text = fields.message("tell");
const n = counts.tells++;
return {
part: "tell",
stream: entityId,
seq: n,
version,
at,
text,
more: via,
n,
tries
};
}
if (fields.has("inbox")) {
const verb = INBOX_VERBS.find((verb)=>verb === fields.values["inbox"]);
if (verb === undefined) throw fields.error("inbox", '"start", "tell" or "cancel"');
const key = fields.has("idempotencyKey") ? fields.string("idempotencyKey", NAME_LENGTH_MAX) : null;
return {
part: "inbox",
stream: entityId,
name: verb,
text: fields.string("text", VALUE_LENGTH_MAX),
more: key,
tries: 0
};
}
const known = '"state", "snapshot", "event", "answered", "timer", "tell" and "collection"';
throw lineError(fields.line, \`it has none of the fields \${known}\`);
}

// exported_lines.ts
const LINE_BYTES_MAX = 67_108_864;
const LINE_FEED = 10;
function newLineReader(put) {
const decoder = new TextDecoder("utf-8", {
fatal: true
});
let line = 0;
let records = 0;
const counts = {
events: 0,
tells: 0
};
let last = {
order: 0,
line: 0
};
let hasSeenEnd = false;
let partialLine = [];
let partialLineBytes = 0;
function checkOrder(order) {
if (order <= last.order) {
const found = \`its "order" is \${order}, but that of line \${last.line} is \${last.order}\`;
throw lineError(line, \`lines were sorted or repeated: \${found}\`);
}
last = {
order,
line
};
}
function parse(bytes, isUnfinished) {
let text;
let value;
try {
text = decoder.decode(bytes).trim();
if (text === "") return undefined;
value = JSON.parse(text);
} catch (error) {
throw lineError(line, whyUnparsed(text, error, isUnfinished && !hasSeenEnd && records > 0));
}
if (isObject(value)) return new LineFields(line, value);
throw lineError(line, \`expected one JSON object on each line, but found \${excerpt(text)}\`);
}
function takeLine(end, isUnfinished = false) {
line++;
const fields = parse(partialLineBytes === 0 ? end : joinPartialLine(end), isUnfinished);
if (fields === undefined) return;
if (hasSeenEnd) {
throw lineError(line, 'it comes after the line with "end": files were joined, or lines were sorted');
}
if (++records === 1) return checkStart(fields);
if (fields.values["end"] === true) {
hasSeenEnd = true;
return checkEnd(fields, records);
}
if (fields.has("format")) throw lineError(line, "a second export begins here, before the first has ended");
if (fields.has("order")) checkOrder(fields.integer("order", 1));
const { kind, collection, answered, content } = fields.values;
if (kind === "cinema.index" && typeof collection === "string" && collection.startsWith("~")) return;
if (kind === "cinema.shard" && answered === "crashes" && content === "") return;
put(incomingRowOf(fields, counts));
}
function joinPartialLine(end) {
const bytes = new Uint8Array(partialLineBytes + end.length);
let at = 0;
for (const part of [
...partialLine,
end
]){
bytes.set(part, at);
at += part.length;
}
partialLine = [];
partialLineBytes = 0;
return bytes;
}
return {
get lines () {
return line;
},
get events () {
return counts.events;
},
take (bytes) {
let from = 0;
for(let end = bytes.indexOf(LINE_FEED); end !== -1; end = bytes.indexOf(LINE_FEED, from)){
takeLine(bytes.subarray(from, end));
from = end + 1;
}
if (from === bytes.length) return;
partialLine.push(bytes.subarray(from));
partialLineBytes += bytes.length - from;
if (partialLineBytes > LINE_BYTES_MAX) throw lineError(line + 1, \`it is longer than \${LINE_BYTES_MAX} bytes\`);
},
end () {
if (partialLineBytes > 0) takeLine(new Uint8Array(), true);
if (records === 0) throw lineError(1, "the file is empty");
if (!hasSeenEnd) {
throw lineError(line, 'the file was cut off after this line: an export ends with {"end":true,...}');
}
}
};
}
function checkStart(fields) {
const { format, unicode = UNICODE_SAMPLE } = fields.values;
if (format !== "cinema-durable") {
const looksLikeExportLine = [
"end",
"kind",
"projection"
].some((name)=>fields.has(name));
const cause = looksLikeExportLine ? "lines were sorted or removed" : "this is not an export of Cinema";
throw lineError(fields.line, \`\${cause}: an export begins with {"format":"cinema-durable",...}\`);
}
const version = fields.values["version"];
if (typeof version !== "number") throw fields.error("version", "a number");
if (fields.integer("version", 1) > EXPORT_VERSION) {
const known = \`this version of Cinema reads 1 to \${EXPORT_VERSION}; upgrade Cinema\`;
throw lineError(fields.line, \`the export has version \${version}, but \${known}\`);
}
if (unicode === UNICODE_SAMPLE) return;
const found = \`"\${UNICODE_SAMPLE}" has become \${excerpt(JSON.stringify(unicode))}\`;
throw lineError(fields.line, \`the text was garbled by a conversion from UTF-8 (\${found}); copy the export as bytes\`);
}
function checkEnd(fields, records) {
const expected = fields.has("lines") ? fields.integer("lines") : records;
if (expected === records) return;
const cause = \`lines were \${records < expected ? "removed" : "added"}\`;
const remedy = 'if that was intended, delete "lines" from this line';
throw lineError(fields.line, \`\${cause}: the export had \${expected}, but this file has \${records}; \${remedy}\`);
}
function whyUnparsed(text, error, isTruncated) {
if (isTruncated) return "the file was cut off in this line";
if (text === undefined) return "it is not valid UTF-8; save the file as UTF-8";
if (text === "{" || text === "[") return "the JSON is indented, but each object must be on one line, as from jq -c";
if (text.includes("}\\r{")) return "lines end with CR alone; save the file with LF or CRLF";
return \`it is not valid JSON: \${error.message}\`;
}

// import_sql.ts
const CREATE_STAGING = [
"drop table if exists incoming",
\`create table incoming(line integer primary key, part text not null, stream text not null, name text not null,
seq integer not null, version integer, at integer, until integer, text text, more text, n integer, tries integer)\`,
"create unique index incoming_of on incoming(stream, part, name, seq)"
];
const STATE_SEQ = "(select seq from incoming where stream = this.stream and part = 'state')";
const EVENTS_WITHOUT_STATE = \`select min(line) as line,
stream || ' has events or a snapshot, but its "state" line is missing' as why
from incoming as this where part in ('event', 'snapshot') group by stream having \${STATE_SEQ} is null\`;
const ROWS_WITHOUT_STATE = \`select min(line), stream || ' has rows, but no state' from incoming as this
where part in ('row', 'job') group by stream
having not exists(select 1 from incoming where stream = this.stream and part = 'state' and text <> '')\`;
const EVENTS_OUT_OF_SEQUENCE = \`select this.line, iif(earlier.line is null,
'event ' || (this.seq - 1) || ' of ' || this.stream || ' is missing',
'lines were sorted: event ' || this.seq || ' of ' || this.stream || ' comes before event ' || earlier.seq)
from incoming as this left join incoming as earlier
on (earlier.stream, earlier.part, earlier.name, earlier.seq) = (this.stream, 'event', '', this.seq - 1)
where this.part = 'event' and (earlier.line > this.line or earlier.line is null and
this.seq > min(1 + \${STATE_SEQ},
(select min(seq) from incoming where stream = this.stream and part = 'event' and name = '')))\`;
const SNAPSHOTS_BEYOND_EVENTS = \`select line, 'event ' || seq || ' of ' || stream || ' is missing' from incoming as this
where part = 'snapshot' and seq > \${STATE_SEQ} and not exists(select 1 from incoming
where stream = this.stream and part = 'event' and name = '' and seq >= this.seq)\`;
const INCONSISTENT_LINES = [
EVENTS_WITHOUT_STATE,
ROWS_WITHOUT_STATE,
EVENTS_OUT_OF_SEQUENCE,
SNAPSHOTS_BEYOND_EVENTS
].join(" union all ");
const IS_STORED = [
"state",
"event",
"answered",
"timer"
].map((table)=>\`exists(select 1 from \${table} where \${table}.stream = this.stream)\`).join(" or ");
const EXISTING_ACTORS = \`select min(line) as line, 'the store already has data of ' || stream as why
from incoming as this where part not in ('projection', 'release', 'tell')
group by stream having \${IS_STORED}\`;
function moveStaged(firstEventId, position) {
return [
\`insert into release select stream, name,
(select coalesce(min(n), 0) from release) - row_number() over (order by line desc), version, text
from incoming as this where part = 'release'
and not exists(select 1 from state where stream >= this.stream || '/' and stream < this.stream || '0')
on conflict do update set n = excluded.n, text = excluded.text\`,
\`insert into release select stream, name,
(select count(*) from release) + row_number() over (order by line) - 1, version, text
from incoming as this where part = 'release'
and not exists(select 1 from release where kind = this.stream and id = this.name)\`,
\`insert into cursor select name, iif(exists(select 1 from event), -1, \${firstEventId} + n - 1) from incoming
where part = 'projection' on conflict do nothing\`,
"insert into state select stream, seq, version, text, more from incoming where part = 'state'",
"insert into snapshot select stream, seq, version, text, more from incoming where part = 'snapshot'",
"insert into answered select stream, name, more, text, at, until from incoming where part = 'answered'",
"insert into timer select stream, name, at, text, version, tries from incoming where part = 'timer'",
\`insert into collection(stream, name) select stream, substr(name, 1, instr(name, '/') - 1) from incoming
where part = 'row' on conflict do nothing\`,
\`insert into item select id, substr(this.name, instr(this.name, '/') + 1), version, text from incoming as this
cross join collection on collection.stream = this.stream
and collection.name = substr(this.name, 1, instr(this.name, '/') - 1) where part = 'row'\`,
\`update collection set size = (select count(*) from item where item.collection = collection.id)
where stream in (select stream from incoming where part = 'state')\`,
\`insert into event select \${firstEventId} + n, stream, seq, version, more, text, at from incoming
where part = 'event' order by line\`,
\`insert into tell select \${position}, n, stream, text, version, tries, at from incoming where part = 'tell'\`,
\`insert into job(stream, kind, \${JOB_COLUMNS.join(", ")}) select stream, substr(stream, 1, instr(stream, '/') - 1),
\${JOB_COLUMNS.map((_, at)=>\`json_extract(text, '$[\${at}]')\`).join(", ")}
from incoming where part = 'job' order by line\`,
\`insert or replace into obsolete select stream, seq from incoming as this where part = 'state' and seq > 0
and exists(select 1 from event where event.stream = this.stream and event.seq <= this.seq)\`,
\`insert or ignore into unindexed select substr(stream, 1, instr(stream, '/') - 1) from incoming
where part = 'state'\`,
"insert into epoch select epoch, position from shard",
"drop table incoming"
];
}

// import.ts
function inboxUnsupportedText(entityId, verb) {
const at = entityId.indexOf("/");
const kind = entityId.slice(0, at);
const key = entityId.slice(at + 1);
return \`a \${verb} for the key \${JSON.stringify(key)} of the kind \${JSON.stringify(kind)} waits in the inbox, which \` + "only PostgreSQL has. Let a node that hosts this kind take its rows, and export again. If the kind is a mistake, " + \`first drop its rows in PostgreSQL: delete from cinema.inbox where kind = '\${kind.replaceAll("'", "''")}'\`;
}
class Import {
#connection;
#reader;
#insert;
constructor(connection){
this.#connection = connection;
connection.run(CREATE_STAGING);
this.#reader = newLineReader((row)=>{
if (row[1] === "inbox") throw lineError(row[0], inboxUnsupportedText(row[2], row[3]));
try {
this.#insert.run(...row);
} catch (error) {
if (!hasCode(error, SQLITE_CONSTRAINT)) throw error;
throw lineError(row[0], \`an earlier line has the same \${row[1]}\`);
}
});
}
take(chunks) {
this.#inTransaction(()=>chunks.forEach(this.#reader.take));
return this.#reader.lines;
}
end(claimId) {
return this.#inTransaction(()=>{
const { database } = this.#connection;
this.#reader.end();
this.#throwIfFound(INCONSISTENT_LINES);
this.#throwIfFound(EXISTING_ACTORS, "Exists");
const { position } = database.prepare("select position from shard").get();
const firstEventId = (position + 1) * EVENT_IDS_PER_TURN;
const positionAfter = position + 1 + Math.ceil(this.#reader.events / EVENT_IDS_PER_TURN);
this.#connection.run(moveStaged(firstEventId, positionAfter));
database.prepare("update shard set epoch = epoch + 1, claim = ?, position = ?").run(claimId, positionAfter);
return textOfRows(prepareRows(database, "select epoch, claim, position from shard").all());
});
}
drop() {
this.#connection.run([
"drop table if exists incoming"
]);
}
#inTransaction(act) {
const connection = this.#connection;
this.#insert = connection.database.prepare("insert into incoming values(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
connection.run([
"begin immediate"
]);
try {
const result = act();
connection.run([
ADD_CHAIN_LINK,
"commit"
]);
return result;
} catch (error) {
if (connection.database.isTransaction) connection.run([
"rollback"
]);
throw error;
}
}
#throwIfFound(query, name) {
const found = this.#connection.database.prepare(\`\${query} order by line limit 1\`).get();
if (found !== undefined) throw lineError(Number(found["line"]), \`\${found["why"]}\`, name);
}
}

// main.ts
let parentPort;
let replyPort;
let channel;
let lock;
let connection;
let activeExport;
let activeImport;
const requests = {
async lock (name) {
const [taken, file] = await lockStore(name);
lock = taken;
return file;
},
checkLog,
open (request) {
channel = request.slot;
connection = new FileConnection(request.path, request.isReader);
if (!request.isReader) connection.checkHardLinks();
},
run: (texts)=>connection.run(texts),
query: (sql)=>textOfRows(prepareRows(connection.database, sql).all()),
prepare: (setup)=>connection.prepare(setup),
write (steps) {
connection.checkBeforeWrite();
const text = typeof steps === "string" ? steps : steps.map((piece)=>new TextDecoder().decode(piece)).join("\\0");
const stopped = connection.statements.write(text);
if (stopped !== undefined) return stopped;
if (channel !== undefined) Atomics.notify(channel.answered, 0);
connection.checkAfterCommit();
return undefined;
},
read: (groupsAsJson)=>connection.statements.read(JSON.parse(groupsAsJson)),
emptyLog: ()=>connection.emptyLog(),
freeze: ()=>connection.freeze(),
thaw: ()=>connection.thaw(),
copy: (request)=>copyDatabase(connection.database, request, (pages)=>replyPort.postMessage([
0,
pages
])),
export: ()=>(activeExport ??= exportChunks(connection.database)).next().value,
import (chunks) {
connection.checkFiles();
return (activeImport ??= new Import(connection)).take(chunks);
},
endImport (id) {
connection.checkFiles();
const row = (activeImport ??= new Import(connection)).end(id);
activeImport = undefined;
connection.checkAfterCommit();
return row;
},
dropImport () {
const dropped = activeImport;
activeImport = undefined;
dropped?.drop();
},
start: startReader,
async close () {
try {
connection?.close();
} finally{
await lock?.release();
}
}
};
async function startReader({ program, port }) {
connection.checkPath();
const { promise, resolve, reject } = Promise.withResolvers();
const reader = startThread(program, ([id])=>id === 0 ? reader.postMessage(port, [
port
]) : resolve(), (why)=>reject(new Error(why)));
await promise.finally(()=>reader.close());
}
const server = {
perform: (name, argument)=>requests[name](argument),
reply (id, result) {
if (result instanceof Uint8Array) replyPort.postMessage([
id,
result
], [
result.buffer
]);
else replyPort.postMessage([
id,
result
]);
},
fail: (id, error)=>replyPort.postMessage([
id,
undefined,
failureOf(error)
])
};
async function handleMessage(data) {
if (data instanceof MessagePort) return listenOn(data);
const [id, name, argument] = data;
try {
const result = server.perform(name, argument);
server.reply(id, result instanceof Promise ? await result : result);
} catch (error) {
server.fail(id, error);
}
if (channel !== undefined && CHANNEL_REQUESTS.includes(name)) serveChannel(channel, id, server);
if (name === "close" && replyPort !== parentPort) parentPort.postMessage([
id
]);
}
function listenOn(port) {
replyPort = port;
if (isNode()) port.on("message", handleMessage);
else port.onmessage = ({ data })=>handleMessage(data);
port.postMessage([
0
]);
}
function serve(parent) {
parentPort = parent;
listenOn(parent);
}

exports.serve = serve;

return exports;

})({}, paths, sqlite);
thread.serve(parent);
}`;
