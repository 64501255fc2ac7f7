/**
 * Generated from `../worker/` by `deno task worker`. Do not edit.
 * @module
 */

/** The program of the SQLite thread: a function of the port to its parent and the module `node:sqlite`. */
export const PROGRAM: string = `(parent, sqlite) => {
"use strict";
const modules = {};
modules["src/durable/store/sqlite/slot.ts"] = (() => {
const SLOT_BYTES = 131_072;
const RESULT_LENGTH_MAX = 8_192;
const SLOT_REQUESTS = [
"write",
"read"
];
const encoder = new TextEncoder();
const decoder = new TextDecoder();
class Slot {
memory;
#onResult;
#pendingId;
#isClosed = false;
constructor(onResult){
const word = ()=>new Int32Array(new SharedArrayBuffer(4));
const bytes = new Uint8Array(new SharedArrayBuffer(SLOT_BYTES));
this.memory = {
state: word(),
request: word(),
posted: word(),
answered: word(),
resultLength: word(),
bytes
};
this.#onResult = onResult;
this.#watch();
}
offer(id, name, argument) {
const { state, request, bytes } = this.memory;
const [index, text] = [
SLOT_REQUESTS.indexOf(name),
argument
];
if (index === -1 || text === "" || text.length > SLOT_BYTES || Atomics.load(state, 0) !== -1) return false;
request[0] = index;
const { read, written } = encoder.encodeInto(text, bytes);
if (read < text.length || Atomics.compareExchange(state, 0, -1, written) !== -1) return false;
this.#pendingId = id;
Atomics.notify(state, 0);
return true;
}
interrupt(id) {
const { state, posted } = this.memory;
Atomics.store(posted, 0, id);
if (Atomics.compareExchange(state, 0, -1, 0) === -1) Atomics.notify(state, 0);
}
poll() {
const { answered, resultLength, bytes } = this.memory;
const id = this.#pendingId;
if (id === undefined || Atomics.load(answered, 0) !== (id | 0)) return;
this.#pendingId = undefined;
this.#onResult(id, resultLength[0] === 0 ? undefined : JSON.parse(textIn(bytes, resultLength[0])));
}
close() {
this.#isClosed = true;
Atomics.notify(this.memory.answered, 0);
}
async #watch() {
const { answered } = this.memory;
while(!this.#isClosed){
const seen = Atomics.load(answered, 0);
this.poll();
await Atomics.waitAsync(answered, 0, seen).value;
}
}
}
function serveSlot(memory, lastId, { perform, reply, fail }) {
const WAIT_MS = 5;
const { state, request, posted, answered, resultLength, bytes } = memory;
Atomics.store(state, 0, -1);
for(let id = lastId + 1;; id++){
if (Atomics.load(posted, 0) === (lastId | 0)) Atomics.wait(state, 0, -1, WAIT_MS);
const length = Atomics.exchange(state, 0, 0);
if (length <= 0) return;
try {
const result = perform(SLOT_REQUESTS[request[0]], textIn(bytes, length));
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
return { SLOT_REQUESTS, Slot, serveSlot };
})();
modules["src/durable/store/sqlite/platform.ts"] = (() => {
function isSupported() {
return typeof Deno !== "undefined" ? !/^(1|2\\.[0-7])\\./.test(Deno.version.deno) : "setReturnArrays" in (process.getBuiltinModule?.("node:sqlite")?.StatementSync.prototype ?? {});
}
const DENO_LOADER = \`import * as sqlite from "node:sqlite";
onmessage = async ({ data }) => {
let main;
try {
main = (0, eval)(data);
} catch {
main = (await import("data:text/javascript," + encodeURIComponent("export default " + data))).default;
}
main(self, sqlite);
};\`;
function startThread(main, onMessage, failed) {
if (typeof Deno !== "undefined") {
const worker = new Worker(\`data:text/javascript,\${encodeURIComponent(DENO_LOADER)}\`, {
type: "module"
});
worker.postMessage(main);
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
const threads = process.getBuiltinModule("node:worker_threads");
const text = \`const load = process.getBuiltinModule;
(\${main})(load("node:worker_threads").parentPort, load("node:sqlite"))\`;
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
function tryLock(path, Database) {
const SQLITE_BUSY = 5;
const database = new Database(path);
let file;
function unlock() {
if (database.isOpen) database.close();
file?.close();
}
try {
for (const sql of [
"pragma journal_mode = memory",
"begin immediate"
])database.prepare(sql).all();
if (typeof Deno === "undefined") return unlock;
file = Deno.openSync(path, {
read: true,
write: true
});
if (file.tryLockSync(true)) return unlock;
database.close();
return file.tryLockSync(true) ? unlock : unlock();
} catch (error) {
unlock();
if (error.errcode === SQLITE_BUSY) return undefined;
throw error;
}
}
function platformFiles() {
if (typeof Deno !== "undefined") {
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
function seek(position) {
file.seekSync(position, Deno.SeekMode.Start);
return file;
}
return {
isDeleted: ()=>file.statSync().nlink === 0,
...wholeTransfers((bytes, at)=>seek(at).readSync(bytes) ?? 0, (bytes, at)=>seek(at).writeSync(bytes)),
sync: ()=>file.syncDataSync(),
close: ()=>file.close()
};
}
};
}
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
isDeleted: ()=>fs.fstatSync(file).nlink === 0,
...wholeTransfers((bytes, at)=>fs.readSync(file, bytes, 0, bytes.length, at), (bytes, at)=>fs.writeSync(file, bytes, 0, bytes.length, at)),
sync: ()=>fs.fdatasyncSync(file),
close: ()=>fs.closeSync(file)
};
}
};
}
function wholeTransfers(read, write) {
return {
read (position, length) {
const bytes = new Uint8Array(length);
for(let done = 0; done < length;){
const count = read(bytes.subarray(done), position + done);
if (count === 0) return undefined;
done += count;
}
return new DataView(bytes.buffer);
},
write (position, bytes) {
for(let done = 0; done < bytes.length;)done += write(bytes.subarray(done), position + done);
}
};
}
return { isSupported, startThread, tryLock, platformFiles };
})();
modules["src/durable/store/sqlite/chain.ts"] = (() => {
const NEXT_LINK = "chain = 'chain:' || substr(chain, -16) || hex(randomblob(8))";
const ADD_LINK = \`update shard set \${NEXT_LINK}\`;
const NEW_CHAIN = "update shard set chain = 'chain:' || hex(randomblob(16))";
const NO_ID = "0000000000000000";
const SHARD_PAGE = 3;
const LOG_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
function isForeignLog(log, file) {
let latest;
for (const page of shardPagesOf(log)){
latest ??= linkOf(file.read((SHARD_PAGE - 1) * page.byteLength, page.byteLength))[1];
if (linkOf(page).includes(latest)) return false;
}
return latest !== undefined;
}
function linkOf(page) {
const row = page === undefined ? [] : new Uint8Array(page.buffer, page.byteOffset).subarray(page.getUint16(8));
const [, previous = NO_ID, own = NO_ID] = /chain:(\\w{16})(\\w{16})/.exec(String.fromCharCode(...row)) ?? [];
return [
previous,
own
];
}
function* shardPagesOf(log) {
const header = log.read(0, LOG_HEADER_BYTES);
if (header === undefined) return;
const isLittleEndian = header.getUint32(0) % 2 === 0;
let [first, second] = [
0,
0
];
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
if (frame.getUint32(0) === SHARD_PAGE) yield new DataView(frame.buffer, FRAME_HEADER_BYTES);
}
}
return { NEXT_LINK, ADD_LINK, NEW_CHAIN, NO_ID, isForeignLog };
})();
modules["src/durable/store/sqlite/worker/files.ts"] = (() => {
const { DatabaseSync } = sqlite;
const { isForeignLog } = modules["src/durable/store/sqlite/chain.ts"];
const { platformFiles, tryLock } = modules["src/durable/store/sqlite/platform.ts"];
const files = platformFiles();
function fileError(name, message) {
return Object.assign(new Error(message), {
name
});
}
function infoOf(path) {
try {
return files.lstat(path);
} catch (error) {
if (error.code === "ENOENT") return undefined;
throw error;
}
}
function remove(path) {
if (infoOf(path) !== undefined) files.remove(path);
}
function lockFile(path) {
if (infoOf(path) === undefined) files.touch(path);
return tryLock(path, DatabaseSync);
}
function fullNameOf(path) {
try {
return files.realPath(path);
} catch (error) {
if (error.code !== "ENOENT") throw error;
}
const [folder, name] = split(path);
if (infoOf(path) === undefined) {
files.makeFolders(folder);
return \`\${files.realPath(folder).replace(/[/\\\\]$/, "")}/\${name}\`;
}
const link = files.readLink(path);
const target = /^([/\\\\]|[a-z]:)/i.test(link) ? link : \`\${files.realPath(folder)}/\${link}\`;
if (infoOf(split(target)[0]) !== undefined) return fullNameOf(target);
throw fileError("Unusable", \`it is a link to \${link}, whose folder does not exist\`);
}
function split(path) {
const [, folder = ".", name] = /^(?:(.*)[/\\\\])?([^/\\\\]*)$/s.exec(path);
return [
folder || "/",
name
];
}
function checkFile(path) {
const info = infoOf(path);
if (info?.isFolder) throw fileError("Unusable", "it is a folder; add the name of a file");
if (info === undefined || info.names <= 1) return;
const why = \`the file has \${info.names} hard links, which share neither its lock nor its log\`;
throw fileError("Unusable", \`\${why}; use a symbolic link or a copy\`);
}
function checkLogBelongs(path) {
if (infoOf(path) === undefined || infoOf(\`\${path}-wal\`) === undefined) return;
const [file, log] = [
files.open(path, "read"),
files.open(\`\${path}-wal\`, "read")
];
try {
if (!isForeignLog(log, file)) return;
} finally{
file.close();
log.close();
}
const cause = \`\${path}-wal belongs to another copy of this file, as when a backup is copied over a store that crashed\`;
throw fileError("Damaged", \`\${cause}; delete that log to use the file as it is\`);
}
return { files, fileError, infoOf, remove, lockFile, fullNameOf, checkFile, checkLogBelongs };
})();
modules["src/durable/store/sqlite/worker/backup.ts"] = (() => {
const { backup, DatabaseSync } = sqlite;
const { NEW_CHAIN } = modules["src/durable/store/sqlite/chain.ts"];
const { fileError, files, fullNameOf, infoOf, lockFile, remove } = modules["src/durable/store/sqlite/worker/files.ts"];
async function copyDatabase(database, { path, stop }, onProgress) {
for (const sql of [
"begin",
"select * from shard"
])database.prepare(sql).all();
const target = fullNameOf(path);
checkFree(target);
const part = \`\${target}-part\`;
const unlock = lockFile(\`\${part}-lock\`);
if (unlock === undefined) throw fileError("AlreadyExists", "another backup is being written to it");
try {
checkFree(target);
removeDatabase(part);
await backup(database, part, {
rate: 100,
progress ({ totalPages, remainingPages }) {
if (Atomics.load(stop, 0) !== 0) throw new Error("The backup was aborted");
onProgress(totalPages - remainingPages);
}
});
startChain(part);
files.rename(part, target);
} finally{
removeDatabase(part);
unlock();
remove(\`\${part}-lock\`);
}
}
function checkFree(path) {
const info = infoOf(path);
if (info === undefined) return;
const why = info.isFolder ? "it is a folder; add the name of a file" : "the file already exists; choose a new name";
throw fileError("AlreadyExists", why);
}
function startChain(path) {
const copy = new DatabaseSync(path);
try {
for (const sql of [
NEW_CHAIN,
"pragma wal_checkpoint(truncate)"
])copy.prepare(sql).all();
} finally{
copy.close();
}
}
function removeDatabase(path) {
for (const suffix of [
"",
"-journal",
"-wal",
"-shm"
])remove(path + suffix);
}
return { copyDatabase };
})();
modules["src/durable/store/sqlite/worker/erase.ts"] = (() => {
const [ROOT, FREE, FIRST_OVERFLOW, LATER_OVERFLOW, BRANCH] = [
1,
2,
3,
4,
5
];
const [INDEX_INTERIOR, TABLE_INTERIOR, INDEX_LEAF, TABLE_LEAF] = [
2,
5,
10,
13
];
const LOCK_OFFSET = 0x4000_0000;
const SQLITE_CORRUPT = 11;
class Eraser {
lastPage;
hasMap;
#file;
#pageBytes;
#usableBytes;
#lockPage;
#free = new Map();
#maps = new Map();
constructor(file){
const header = file.read(0, 100);
this.#file = file;
this.#pageBytes = header.getUint16(16) === 1 ? 65_536 : header.getUint16(16);
this.#usableBytes = this.#pageBytes - header.getUint8(20);
this.#lockPage = LOCK_OFFSET / this.#pageBytes + 1;
this.lastPage = header.getUint32(28);
this.hasMap = header.getUint32(52) !== 0;
for(let number = header.getUint32(32); number !== 0;){
const trunk = this.#read(number);
const end = 8 + 4 * trunk.getUint32(4);
if (this.#free.has(number) || end > this.#usableBytes) throw damaged(number);
this.#free.set(number, end);
for(let at = 8; at < end; at += 4)this.#free.set(trunk.getUint32(at), 0);
number = trunk.getUint32(0);
}
}
erase(number) {
if (number === 1 || number === this.#lockPage || number === this.#mapPageOf(number)) return false;
const page = this.#read(number);
let hasWritten = false;
for (const [from, to] of this.#unused(number, page)){
if (from > to || to > this.#usableBytes) throw damaged(number);
const bytes = new Uint8Array(page.buffer, from, to - from);
if (isZero(bytes)) continue;
this.#file.write((number - 1) * this.#pageBytes + from, bytes.fill(0));
hasWritten = true;
}
return hasWritten;
}
#unused(number, page) {
const [type] = this.#entryOf(number);
if (type === FREE !== this.#free.has(number)) throw damaged(number);
if (type === FREE) return [
[
this.#free.get(number),
this.#usableBytes
]
];
if (type === ROOT || type === BRANCH) return unusedInTree(number, page);
const isLast = page.getUint32(0) === 0;
return isLast ? [
[
this.#endOfOverflow(number),
this.#usableBytes
]
] : [];
}
#endOfOverflow(last) {
let [first, pages] = [
last,
1
];
while(this.#entryOf(first)[0] === LATER_OVERFLOW && pages <= this.lastPage){
first = this.#entryOf(first)[1];
pages++;
}
const [type, owner] = this.#entryOf(first);
if (type !== FIRST_OVERFLOW) throw damaged(last);
const page = this.#read(owner);
for (const cell of cellsOf(owner, page)){
const overflow = overflowOf(page, cell, this.#usableBytes);
if (overflow?.first !== first) continue;
const rest = overflow.bytes - (pages - 1) * (this.#usableBytes - 4);
if (rest > 0) return 4 + rest;
}
throw damaged(last);
}
#mapPageOf(number) {
const span = Math.floor(this.#usableBytes / 5) + 1;
const map = number - (number - 2) % span;
return map === this.#lockPage ? map + 1 : map;
}
#entryOf(number) {
const map = this.#mapPageOf(number);
if (number <= map) throw damaged(number);
if (!this.#maps.has(map)) this.#maps.set(map, this.#read(map));
const [entries, at] = [
this.#maps.get(map),
5 * (number - map - 1)
];
return [
entries.getUint8(at),
entries.getUint32(at + 1)
];
}
#read(number) {
const page = number < 1 ? undefined : this.#file.read((number - 1) * this.#pageBytes, this.#pageBytes);
if (page === undefined) throw damaged(number);
return page;
}
}
function unusedInTree(number, page) {
const cells = cellsOf(number, page);
const unused = [
[
headerBytesOf(number, page) + 2 * cells.length,
page.getUint16(5) || 65_536
]
];
for(let block = page.getUint16(1); block !== 0; block = page.getUint16(block)){
if (block < unused.at(-1)[1] || block + 4 > page.byteLength) throw damaged(number);
unused.push([
block + 4,
block + Math.max(page.getUint16(block + 2), 1)
]);
}
if (unused.some(([from, to])=>cells.some((cell)=>cell >= from && cell < to))) throw damaged(number);
return unused;
}
function headerBytesOf(number, page) {
const type = page.getUint8(0);
if (type === INDEX_LEAF || type === TABLE_LEAF) return 8;
if (type === INDEX_INTERIOR || type === TABLE_INTERIOR) return 12;
throw damaged(number);
}
function cellsOf(number, page) {
const cells = [];
const from = headerBytesOf(number, page);
for(let n = page.getUint16(3) - 1; n >= 0; n--)cells.push(page.getUint16(from + 2 * n));
return cells;
}
function overflowOf(page, cell, usable) {
const type = page.getUint8(0);
let at = type === INDEX_INTERIOR ? cell + 4 : cell;
function readVarint() {
for(let value = 0;;){
const byte = page.getUint8(at++);
value = value * 128 + (byte & 0x7f);
if (byte < 0x80) return value;
}
}
const payload = readVarint();
if (type === TABLE_LEAF) readVarint();
const localMax = type === TABLE_LEAF ? usable - 35 : Math.floor((usable - 12) * 64 / 255) - 23;
if (payload <= localMax) return undefined;
const localMin = Math.floor((usable - 12) * 32 / 255) - 23;
const filling = localMin + (payload - localMin) % (usable - 4);
const local = filling <= localMax ? filling : localMin;
return {
first: page.getUint32(at + local),
bytes: payload - local
};
}
function isZero(bytes) {
for(let at = 0; at < bytes.length; at++)if (bytes[at] !== 0) return false;
return true;
}
function damaged(page) {
return Object.assign(new Error(\`Page \${page} is damaged\`), {
errcode: SQLITE_CORRUPT
});
}
return { Eraser };
})();
modules["src/durable/store/row_keys.ts"] = (() => {
const { COLLECTION_NAME_LENGTH_MAX, ROW_KEY_LENGTH_MAX } = {"COLLECTION_NAME_LENGTH_MAX":50,"ROW_KEY_LENGTH_MAX":512};
const END = "\\ue000";
const NEXT = "\\x01";
const TO_ESCAPE = /[\\0-\\x02\\ud7ff-\\uffff]/g;
const ESCAPED = /\\x02.|\\ud7ff..../g;
const NAME = new RegExp(\`^[\\\\w.-]{1,\${COLLECTION_NAME_LENGTH_MAX}}$\`);
const NUMBER_LENGTH = 17;
const SIGN = 0x80000000;
const bits = new DataView(new ArrayBuffer(8));
function isCollectionName(name) {
return typeof name === "string" && NAME.test(name);
}
function encodeKey(key) {
const text = Array.isArray(key) ? \`t\${Array.from(key, encodePart).join("")}\` : encodePart(key);
if (text.length <= ROW_KEY_LENGTH_MAX) return text;
throw new RangeError(\`Cannot use the key \${JSON.stringify(key).slice(0, 50)}...: it takes \${text.length} characters in the store, and \` + \`the limit is \${ROW_KEY_LENGTH_MAX}. Use a hash of it, and keep the rest in the value\`);
}
function encodePrefix(prefix) {
return typeof prefix === "string" ? encodeKey(prefix).slice(0, -NEXT.length) : encodeKey(prefix);
}
function decodeKey(text) {
const isArray = text[0] === "t";
const parts = [];
for(let at = isArray ? 1 : 0; at < text.length;){
const isNumber = text[at] === "n";
const end = isNumber ? at + NUMBER_LENGTH : text.indexOf(NEXT, at) + 1;
parts.push(isNumber ? decodeNumber(text, at + 1) : text.slice(at + 1, end - 1).replace(ESCAPED, unescapeUnit));
at = end || text.length;
}
return isArray ? parts : parts[0];
}
function encodePart(part) {
if (typeof part === "string") return \`s\${part.replace(TO_ESCAPE, escapeUnit)}\${NEXT}\`;
if (typeof part !== "number" || !Number.isFinite(part)) {
const shown = part instanceof Date ? "a Date" : typeof part === "object" && part !== null ? "an object" : part;
const rule = "a key is a string, a finite number, or a flat array of those";
throw new TypeError(\`Cannot use \${typeof part === "bigint" ? "a bigint" : String(shown)} in a key: \${rule}\`);
}
bits.setFloat64(0, part + 0);
const [high, low] = [
bits.getUint32(0),
bits.getUint32(4)
];
return part < 0 ? \`n\${hex(~high)}\${hex(~low)}\` : \`n\${hex(high | SIGN)}\${hex(low)}\`;
}
function decodeNumber(text, at) {
const [high, low] = [
parseInt(text.slice(at, at + 8), 16),
parseInt(text.slice(at + 8, at + 16), 16)
];
const isNegative = high < SIGN;
bits.setUint32(0, isNegative ? ~high : high - SIGN);
bits.setUint32(4, isNegative ? ~low : low);
return bits.getFloat64(0);
}
function hex(word) {
return (word >>> 0).toString(16).padStart(8, "0");
}
function escapeUnit(unit) {
const code = unit.charCodeAt(0);
return code < 3 ? \`\\x02\${code}\` : \`\\ud7ff\${code.toString(16)}\`;
}
function unescapeUnit(escaped) {
return String.fromCharCode(parseInt(escaped.slice(1), 16));
}
return { END, NEXT, isCollectionName, encodeKey, encodePrefix, decodeKey };
})();
modules["src/durable/store/export_writer.ts"] = (() => {
const { decodeKey } = modules["src/durable/store/row_keys.ts"];
const EXPORT_VERSION = 3;
const UNICODE_SAMPLE = "é€😀";
class ExportWriter {
#lines = 0;
#order = 0;
start(hasRows) {
return this.#line(\`"format":"cinema-durable","version":\${hasRows ? EXPORT_VERSION : 2},"unicode":"\${UNICODE_SAMPLE}"\`);
}
release(kind, { id, version, text }) {
const release = \`"release":\${JSON.stringify(id)},"version":\${version},"data":\${text}\`;
return this.#orderedLine(\`"kind":\${JSON.stringify(kind)},\${release}\`);
}
state(part, stream, { seq, version, text, missing }) {
const more = missing === "" ? "" : \`,"missing":\${missing}\`;
return this.#line(\`\${about(stream)},"\${part}":\${text || "null"},"seq":\${seq},"version":\${version}\${more}\`);
}
answered(stream, { id, content, answer, at, until }) {
const key = \`"answered":\${JSON.stringify(id)},"content":\${JSON.stringify(content)}\`;
return this.#line(\`\${about(stream)},\${key},"answer":\${answer},"at":\${at},"until":\${until}\`);
}
timer(stream, { name, dueAt, text, version, tries }) {
const timer = \`"timer":\${JSON.stringify(name)},"dueAt":\${dueAt},"message":\${text}\`;
return this.#line(\`\${about(stream)},\${timer}\${optional({
version,
tries
})}\`);
}
event(stream, { name, seq, at, version, text }) {
const event = \`"event":\${JSON.stringify(name)},"seq":\${seq},"at":\${at},"version":\${version}\`;
return this.#orderedLine(\`\${about(stream)},\${event},"data":\${text}\`);
}
projection(name) {
return this.#orderedLine(\`"projection":\${JSON.stringify(name)}\`);
}
tell({ target, text, version, tries, at }) {
return this.#orderedLine(\`\${about(target)},"tell":\${text}\${optional({
version,
tries,
at
})}\`);
}
row(stream, collection, { key, version, text }) {
const place = \`"collection":\${JSON.stringify(collection)},"row":\${JSON.stringify(decodeKey(key))}\`;
return this.#line(\`\${about(stream)},\${place},"value":\${text},"version":\${version}\`);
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
function about(stream) {
const slash = stream.indexOf("/");
return \`"kind":\${JSON.stringify(stream.slice(0, slash))},"key":\${JSON.stringify(stream.slice(slash + 1))}\`;
}
function optional(fields) {
return Object.entries(fields).map(([name, value])=>value ? \`,"\${name}":\${value}\` : "").join("");
}
return { EXPORT_VERSION, UNICODE_SAMPLE, ExportWriter };
})();
modules["src/durable/store/sqlite/worker/pages.ts"] = (() => {
const BATCH_ROWS_MAX = 250;
const LARGE_BYTES = 16_384;
function prepareRows(database, sql) {
const statement = database.prepare(sql);
statement.setReturnArrays(true);
return statement;
}
class PagedQuery {
#batch;
#whole;
#batchRows = BATCH_ROWS_MAX;
constructor(database, sql){
const bounded = sql.replace(/\\/\\* large \\*\\/ (\\w+)/, \`iif(octet_length($1) > \${LARGE_BYTES}, null, $1)\`);
this.#batch = prepareRows(database, bounded);
this.#whole = prepareRows(database, sql);
}
next(parameters, limit) {
const size = Math.min(limit, this.#batchRows);
const rows = this.#batch.all(...parameters, size);
const large = rows.findIndex((row)=>row[row.length - 1] === null);
this.#batchRows = large === -1 ? Math.min(2 * this.#batchRows, BATCH_ROWS_MAX) : 1;
if (large === -1) return {
rows,
isLast: rows.length < size
};
return {
rows: large === 0 ? this.#whole.all(...parameters, 1) : rows.slice(0, large),
isLast: false
};
}
}
return { prepareRows, PagedQuery };
})();
modules["src/durable/store/sqlite/worker/export.ts"] = (() => {
const { ExportWriter } = modules["src/durable/store/export_writer.ts"];
const { PagedQuery } = modules["src/durable/store/sqlite/worker/pages.ts"];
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
if (text !== "") yield encoder.encode(text);
}
function* linesOf(database) {
function* all(query, parameters, first) {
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
function rows(columns, table, ...first) {
const key = columns.split(", ").slice(0, first.length).join(", ");
const sql = \`select \${columns} from \${table} where (\${key}) > (\${first.map(()=>"?")}) order by \${key} limit ? + 0\`;
return all(new PagedQuery(database, sql), [], first);
}
const writer = new ExportWriter();
const filled = database.prepare("select id from collection where stream is not null and size > 0 limit 1").get();
yield writer.start(filled !== undefined);
const releases = rows("kind, version, n, id, /* large */ text", "release", "", 0, 0, "");
for (const [kind, version, , id, text] of releases)yield writer.release(kind, {
id,
version,
text
});
for (const part of [
"state",
"snapshot"
]){
const states = rows("stream, seq, version, missing, /* large */ text", part, "");
for (const [stream, seq, version, missing, text] of states){
yield writer.state(part, stream, {
seq,
version,
text,
missing
});
}
}
const answers = rows("stream, id, content, at, until, /* large */ answer", "answered", "", "");
for (const [stream, id, content, at, until, answer] of answers){
yield writer.answered(stream, {
id,
content,
answer,
at,
until
});
}
const timers = rows("stream, name, cast(due_at as real), version, tries, /* large */ text", "timer", "", "");
for (const [stream, name, dueAt, version, tries, text] of timers){
yield writer.timer(stream, {
name,
dueAt,
text,
version,
tries
});
}
const cursors = [
...rows("id, projection", "cursor", -1, "")
];
const events = rows("id, stream, seq, version, name, at, /* large */ text", "event", 0);
for (const [id, stream, seq, version, name, at, text] of events){
while(cursors.length > 0 && cursors[0][0] < id)yield writer.projection(cursors.shift()[1]);
yield writer.event(stream, {
seq,
version,
name,
text,
at
});
}
for (const [, name] of cursors)yield writer.projection(name);
const tells = rows("position, n, target, version, tries, at, /* large */ text", "tell", 0, 0);
for (const [, , target, version, tries, at, text] of tells)yield writer.tell({
target,
text,
version,
tries,
at
});
const items = new PagedQuery(database, "select key, version, /* large */ text from item where collection = ? and key > ? order by key limit ? + 0");
for (const [stream, name, id] of rows("stream, name, id", "collection", "", "")){
for (const [key, version, text] of all(items, [
id
], [
""
])){
yield writer.row(stream, name, {
key,
version,
text
});
}
}
yield writer.end();
}
return { exportChunks };
})();
modules["src/durable/store/exported_lines.ts"] = (() => {
const { KEY_LENGTH_MAX, KIND_LENGTH_MAX, ROW_LENGTH_MAX, VALUE_LENGTH_MAX } = {"KEY_LENGTH_MAX":1000,"KIND_LENGTH_MAX":100,"ROW_LENGTH_MAX":1048576,"VALUE_LENGTH_MAX":16777216};
const { EXPORT_VERSION, UNICODE_SAMPLE } = modules["src/durable/store/export_writer.ts"];
const { encodeKey, isCollectionName } = modules["src/durable/store/row_keys.ts"];
const LINE_BYTES_MAX = 67_108_864;
const NAME_LENGTH_MAX = 10_000;
const INT_MAX = 2_147_483_647;
const LINE_FEED = 10;
function lineError(line, why, name = "Invalid") {
return Object.assign(new Error(\`Line \${line}: \${why}\`), {
name
});
}
class Fields {
#line;
values;
constructor(line, values){
this.#line = line;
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
throw lineError(this.#line, \`"\${name}" has \${text.length} characters: the limit is \${lengthMax}\`);
}
rowKey(name) {
try {
return encodeKey(this.values[name]);
} catch (error) {
throw lineError(this.#line, \`"\${name}" is invalid. \${error.message}\`);
}
}
message(name) {
const text = this.json(name);
new Fields(this.#line, this.values[name]).string("type", NAME_LENGTH_MAX);
return text;
}
error(name, rule) {
const found = this.has(name) ? excerpt(JSON.stringify(this.values[name])) : "missing";
return lineError(this.#line, \`"\${name}" must be \${rule}, but is \${found}\`);
}
}
function isObject(value) {
return typeof value === "object" && value !== null && !Array.isArray(value);
}
function excerpt(text) {
return text.length > 40 ? \`\${text.slice(0, 40).toWellFormed()}...\` : text;
}
function newLineReader(put) {
const decoder = new TextDecoder("utf-8", {
fatal: true
});
let line = 0;
let records = 0;
let events = 0;
let tells = 0;
let last = {
order: 0,
line: 0
};
let isOver = false;
let rest = [];
let restBytes = 0;
function checkStart(fields) {
const { format, unicode = UNICODE_SAMPLE } = fields.values;
if (format !== "cinema-durable") {
const isOurs = [
"end",
"kind",
"projection"
].some((name)=>fields.has(name));
const cause = isOurs ? "lines were sorted or removed" : "this is not an export of Cinema";
throw lineError(line, \`\${cause}: an export begins with {"format":"cinema-durable",...}\`);
}
const version = fields.values["version"];
if (typeof version !== "number") throw fields.error("version", "a number");
if (fields.integer("version", 1) > EXPORT_VERSION) {
const known = \`this version of Cinema reads 1 to \${EXPORT_VERSION}; upgrade Cinema\`;
throw lineError(line, \`the export has version \${version}, but \${known}\`);
}
if (unicode === UNICODE_SAMPLE) return;
const found = \`"\${UNICODE_SAMPLE}" has become \${excerpt(JSON.stringify(unicode))}\`;
throw lineError(line, \`the text was garbled by a conversion from UTF-8 (\${found}); copy the export as bytes\`);
}
function checkEnd(fields) {
const expected = fields.has("lines") ? fields.integer("lines") : records;
if (expected === records) return;
const cause = \`lines were \${records < expected ? "removed" : "added"}\`;
const remedy = 'if that was intended, delete "lines" from this line';
throw lineError(line, \`\${cause}: the export had \${expected}, but this file has \${records}; \${remedy}\`);
}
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
function rowOf(fields) {
if (fields.has("projection")) {
const name = fields.string("projection", KEY_LENGTH_MAX);
return [
line,
"projection",
"",
name,
0,
null,
null,
null,
null,
null,
events,
null
];
}
const kind = fields.string("kind", KIND_LENGTH_MAX);
if (kind === "" || kind.includes("/")) throw fields.error("kind", 'a name without "/"');
if (fields.has("release")) {
const [id, version] = [
fields.string("release", NAME_LENGTH_MAX),
fields.integer("version", 0, INT_MAX)
];
return [
line,
"release",
kind,
id,
0,
version,
null,
null,
fields.json("data", Infinity),
null,
null,
null
];
}
const stream = \`\${kind}/\${fields.string("key", KEY_LENGTH_MAX)}\`;
for (const part of [
"state",
"snapshot"
]){
if (!fields.has(part)) continue;
const text = part === "state" && fields.values[part] === null ? "" : fields.json(part);
const missing = fields.has("missing") ? JSON.stringify(fields.values["missing"]) : "";
const [seq, version] = [
fields.integer("seq", 0),
fields.integer("version", 0, INT_MAX)
];
return [
line,
part,
stream,
"",
seq,
version,
null,
null,
text,
missing,
null,
null
];
}
if (fields.has("collection")) {
const { collection } = fields.values;
if (!isCollectionName(collection)) throw fields.error("collection", 'a short name of letters, digits and "_.-"');
const [name, version] = [
\`\${collection}/\${fields.rowKey("row")}\`,
fields.integer("version", 0, INT_MAX)
];
const value = fields.anyJson("value", ROW_LENGTH_MAX);
return [
line,
"row",
stream,
name,
0,
version,
null,
null,
value,
null,
null,
null
];
}
if (fields.has("event")) {
const name = fields.string("event", NAME_LENGTH_MAX);
const [seq, at, version] = [
fields.integer("seq", 0),
fields.integer("at"),
fields.integer("version", 0, INT_MAX)
];
return [
line,
"event",
stream,
"",
seq,
version,
at,
null,
fields.json("data"),
name,
events++,
null
];
}
if (fields.has("answered")) {
const [id, content] = [
fields.string("answered", NAME_LENGTH_MAX),
fields.string("content", NAME_LENGTH_MAX)
];
const [at, until] = [
fields.integer("at"),
fields.integer("until")
];
return [
line,
"answered",
stream,
id,
0,
null,
at,
until,
fields.json("answer", Infinity),
content,
null,
null
];
}
const [version, tries] = [
fields.optionalInteger("version", -1, INT_MAX),
fields.optionalInteger("tries", 0, INT_MAX)
];
if (fields.has("timer")) {
const name = fields.string("timer", NAME_LENGTH_MAX);
const dueAt = Math.min(fields.integer("dueAt", undefined, Infinity), Number.MAX_SAFE_INTEGER);
return [
line,
"timer",
stream,
name,
0,
version,
dueAt,
null,
fields.message("message"),
null,
null,
tries
];
}
if (fields.has("tell")) {
const at = fields.optionalInteger("at");
return [
line,
"tell",
stream,
"",
tells,
version,
at,
null,
fields.message("tell"),
null,
tells++,
tries
];
}
const known = '"state", "snapshot", "event", "answered", "timer", "tell" and "collection"';
throw lineError(line, \`it has none of the fields \${known}\`);
}
function parse(bytes, isUnfinished) {
let text;
let value;
try {
text = decoder.decode(bytes).trim();
if (text === "") return undefined;
value = JSON.parse(text);
} catch (error) {
throw lineError(line, whyUnparsed(text, error, isUnfinished && !isOver && records > 0));
}
if (isObject(value)) return new Fields(line, value);
throw lineError(line, \`expected one JSON object on each line, but found \${excerpt(text)}\`);
}
function takeLine(end, isUnfinished = false) {
line++;
const fields = parse(restBytes === 0 ? end : joinRest(end), isUnfinished);
if (fields === undefined) return;
if (isOver) throw lineError(line, 'it comes after the line with "end": files were joined, or lines were sorted');
if (++records === 1) return checkStart(fields);
if (fields.values["end"] === true) {
isOver = true;
return checkEnd(fields);
}
if (fields.has("format")) throw lineError(line, "a second export begins here, before the first has ended");
if (fields.has("order")) checkOrder(fields.integer("order", 1));
put(rowOf(fields));
}
function joinRest(end) {
const bytes = new Uint8Array(restBytes + end.length);
let at = 0;
for (const part of [
...rest,
end
]){
bytes.set(part, at);
at += part.length;
}
rest = [];
restBytes = 0;
return bytes;
}
return {
get lines () {
return line;
},
get events () {
return events;
},
take (bytes) {
let from = 0;
for(let end = bytes.indexOf(LINE_FEED); end !== -1; end = bytes.indexOf(LINE_FEED, from)){
takeLine(bytes.subarray(from, end));
from = end + 1;
}
if (from === bytes.length) return;
rest.push(bytes.subarray(from));
restBytes += bytes.length - from;
if (restBytes > LINE_BYTES_MAX) throw lineError(line + 1, \`it is longer than \${LINE_BYTES_MAX} bytes\`);
},
end () {
if (restBytes > 0) takeLine(new Uint8Array(), true);
if (records === 0) throw lineError(1, "the file is empty");
if (!isOver) throw lineError(line, 'the file was cut off after this line: an export ends with {"end":true,...}');
}
};
}
function whyUnparsed(text, error, isCut) {
if (isCut) return "the file was cut off in this line";
if (text === undefined) return "it is not valid UTF-8; save the file as UTF-8";
if (text === "{" || text === "[") return "the JSON is indented, but each object must be on one line, as from jq -c";
if (text.includes("}\\r{")) return "lines end with CR alone; save the file with LF or CRLF";
return \`it is not valid JSON: \${error.message}\`;
}
return { LINE_FEED, lineError, newLineReader };
})();
modules["src/durable/store/sqlite/worker/import.ts"] = (() => {
const { EVENT_ID_STEP } = {"EVENT_ID_STEP":1024};
const { lineError, newLineReader } = modules["src/durable/store/exported_lines.ts"];
const { ADD_LINK } = modules["src/durable/store/sqlite/chain.ts"];
const SQLITE_CONSTRAINT = 19;
function newImport(database) {
run("drop table if exists incoming", \`create table incoming(line integer primary key, part text not null, stream text not null, name text not null,
seq integer not null, version integer, at integer, until integer, text text, more text, n integer,
tries integer)\`, "create unique index incoming_of on incoming(stream, part, name, seq)");
const insert = database.prepare("insert into incoming values(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
function run(...texts) {
for (const sql of texts)database.prepare(sql).run();
}
const reader = newLineReader((row)=>{
try {
insert.run(...row);
} catch (error) {
if ((error.errcode & 0xff) !== SQLITE_CONSTRAINT) throw error;
throw lineError(row[0], \`an earlier line has the same \${row[1]}\`);
}
});
function inTransaction(act) {
run("begin immediate");
try {
const result = act();
run(ADD_LINK, "commit");
return result;
} catch (error) {
if (database.isTransaction) run("rollback");
throw error;
}
}
function first(sql) {
return database.prepare(sql).get();
}
function refuse(sql, name) {
const found = first(\`\${sql} order by line limit 1\`);
if (found !== undefined) throw lineError(Number(found["line"]), \`\${found["why"]}\`, name);
}
function check() {
const stateSeq = "(select seq from incoming where stream = this.stream and part = 'state')";
refuse(\`select min(line) as line, stream || ' has events or a snapshot, but its "state" line is missing' as why
from incoming as this where part in ('event', 'snapshot') group by stream having \${stateSeq} is null
union all select min(line), stream || ' has rows, but no state' from incoming as this where part = 'row'
group by stream
having not exists(select 1 from incoming where stream = this.stream and part = 'state' and text <> '')
union all select this.line, iif(earlier.line is null,
'event ' || (this.seq - 1) || ' of ' || this.stream || ' is missing',
'lines were sorted: event ' || this.seq || ' of ' || this.stream || ' comes before event ' || earlier.seq)
from incoming as this left join incoming as earlier
on (earlier.stream, earlier.part, earlier.name, earlier.seq) = (this.stream, 'event', '', this.seq - 1)
where this.part = 'event' and (earlier.line > this.line or earlier.line is null and
this.seq > min(1 + \${stateSeq},
(select min(seq) from incoming where stream = this.stream and part = 'event' and name = '')))
union all select line, 'event ' || seq || ' of ' || stream || ' is missing' from incoming as this
where part = 'snapshot' and seq > \${stateSeq} and not exists(select 1 from incoming
where stream = this.stream and part = 'event' and name = '' and seq >= this.seq)\`);
const known = [
"state",
"event",
"answered",
"timer"
].map((table)=>\`exists(select 1 from \${table} where \${table}.stream = this.stream)\`);
const taken = \`select min(line) as line, 'the store already has data of ' || stream as why from incoming as this
where part not in ('projection', 'release', 'tell') group by stream having \${known.join(" or ")}\`;
refuse(taken, "Exists");
}
return {
take (chunks) {
inTransaction(()=>chunks.forEach(reader.take));
return reader.lines;
},
end (id) {
return inTransaction(()=>{
reader.end();
check();
const { position } = first("select position from shard");
const next = position + 1 + Math.ceil(reader.events / EVENT_ID_STEP);
const from = (position + 1) * EVENT_ID_STEP;
run(\`insert into release select stream, name,
(select coalesce(min(n), 0) from release) - row_number() over (order by line desc), version, text
from incoming as this where part = 'release'
and not exists(select 1 from state where stream >= this.stream || '/' and stream < this.stream || '0')
on conflict do update set n = excluded.n, text = excluded.text\`, \`insert into release select stream, name,
(select count(*) from release) + row_number() over (order by line) - 1, version, text
from incoming as this where part = 'release'
and not exists(select 1 from release where kind = this.stream and id = this.name)\`, \`insert into cursor select name, \${from} + n - 1 from incoming where part = 'projection'
and not exists(select 1 from event) on conflict do nothing\`, "insert into state select stream, seq, version, text, more from incoming where part = 'state'", "insert into snapshot select stream, seq, version, text, more from incoming where part = 'snapshot'", "insert into answered select stream, name, more, text, at, until from incoming where part = 'answered'", "insert into timer select stream, name, at, text, version, tries from incoming where part = 'timer'", \`insert into collection(stream, name) select stream, substr(name, 1, instr(name, '/') - 1) from incoming
where part = 'row' on conflict do nothing\`, \`insert into item select id, substr(this.name, instr(this.name, '/') + 1), version, text from incoming as this
cross join collection on collection.stream = this.stream
and collection.name = substr(this.name, 1, instr(this.name, '/') - 1) where part = 'row'\`, \`update collection set size = (select count(*) from item where item.collection = collection.id)
where stream in (select stream from incoming where part = 'state')\`, \`insert into event select \${from} + n, stream, seq, version, more, text, at from incoming
where part = 'event' order by line\`, \`insert into tell select \${next}, n, stream, text, version, tries, at from incoming where part = 'tell'\`, \`insert or replace into obsolete select stream, seq from incoming as this where part = 'state' and seq > 0
and exists(select 1 from event where event.stream = this.stream and event.seq <= this.seq)\`, \`insert or ignore into unindexed select substr(stream, 1, instr(stream, '/') - 1) from incoming
where part = 'state'\`, "insert into epoch select epoch, position from shard", "drop table incoming");
database.prepare("update shard set epoch = epoch + 1, claim = ?, position = ?").run(id, next);
return Object.values(first("select epoch, claim, position from shard")).join("\\0") + "\\0";
});
},
drop () {
run("drop table if exists incoming");
}
};
}
return { newImport };
})();
modules["src/durable/store/sqlite/worker/main.ts"] = (() => {
const { DatabaseSync } = sqlite;
const { PAGE_LENGTH } = {"PAGE_LENGTH":1048576};
const { serveSlot, SLOT_REQUESTS } = modules["src/durable/store/sqlite/slot.ts"];
const { startThread } = modules["src/durable/store/sqlite/platform.ts"];
const { copyDatabase } = modules["src/durable/store/sqlite/worker/backup.ts"];
const { Eraser } = modules["src/durable/store/sqlite/worker/erase.ts"];
const { exportChunks } = modules["src/durable/store/sqlite/worker/export.ts"];
const { checkFile, checkLogBelongs, fileError, files, fullNameOf, lockFile } = modules["src/durable/store/sqlite/worker/files.ts"];
const { newImport } = modules["src/durable/store/sqlite/worker/import.ts"];
const { PagedQuery, prepareRows } = modules["src/durable/store/sqlite/worker/pages.ts"];
const [SQLITE_BUSY, SQLITE_IOERR] = [
5,
10
];
const BUSY_MS = 5_000;
const ERASE_PAGES = 1_000;
const CHECK_INTERVAL_MS = 50;
const TIMESTAMP_STEP_MS = 2_000;
const nowMs = ()=>performance.now();
let thread;
let file;
let database;
let unlock;
let setup = {
settings: [],
statements: []
};
let prepared = [];
let paged = [];
let [begin, beginReading, commit, rollback] = [];
let watched;
let checkedAt = -Infinity;
let folderPath;
let folder = {
changedAt: NaN,
seenAt: 0,
isSettled: false
};
let slot;
let exported;
let imported;
let gone;
function connect(isReader) {
database = new DatabaseSync(file, {
readOnly: isReader,
timeout: BUSY_MS
});
}
function run(texts) {
try {
for (const sql of texts)database.prepare(sql).all();
} catch (error) {
if (database.isTransaction) database.prepare("rollback").all();
throw error;
}
}
function emptyLog() {
run([
"pragma busy_timeout = 0"
]);
try {
return database.prepare("pragma wal_checkpoint(truncate)").get()["busy"] === 0;
} finally{
run([
\`pragma busy_timeout = \${BUSY_MS}\`
]);
}
}
function erase(from) {
if (gone !== undefined) throw gone;
checkFiles(SQLITE_BUSY);
if (!emptyLog()) return "blocked";
const [main, log] = watched;
begin.run();
try {
const eraser = new Eraser(main);
if (!eraser.hasMap || log.read(0, 1) !== undefined) return "blocked";
const end = Math.min(from + ERASE_PAGES, eraser.lastPage + 1);
let hasWritten = false;
for(let page = from; page < end; page++)hasWritten = eraser.erase(page) || hasWritten;
if (hasWritten) main.sync();
return end > eraser.lastPage ? "done" : end;
} finally{
rollback.run();
run([
"pragma shrink_memory"
]);
}
}
function prepare(given) {
setup = given;
run(setup.settings);
const transaction = [
"begin immediate",
"begin",
"commit",
"rollback"
];
[begin, beginReading, commit, rollback] = transaction.map((sql)=>database.prepare(sql));
prepared = [];
paged = [];
}
function statementOf(number) {
return prepared[number] ??= prepareRows(database, setup.statements[number]);
}
function checkFilesIfDue() {
if (gone !== undefined) throw gone;
const now = nowMs();
if (now - checkedAt < CHECK_INTERVAL_MS) return;
checkedAt = now;
checkFiles(SQLITE_BUSY);
}
function checkFiles(code) {
if (watched === undefined) {
watched = [
files.open(file, "write"),
files.open(\`\${file}-wal\`, "read")
];
return;
}
const [main, log] = watched;
if (main.isDeleted()) {
throw gone = fileError("Damaged", "the file was deleted or replaced while it was open");
}
if (!log.isDeleted()) return;
const { busy } = database.prepare("pragma wal_checkpoint(full)").get();
if (busy !== 0) {
throw Object.assign(new Error("The log was deleted while the file was being read"), {
errcode: code
});
}
log.close();
watched = undefined;
database.close();
main.close();
connect(false);
prepare(setup);
run([
"begin immediate",
"commit"
]);
checkFiles(code);
}
function checkLog() {
const [changedAt, now] = [
folderChangedAt(),
nowMs()
];
if (changedAt !== folder.changedAt) folder = {
changedAt,
seenAt: now,
isSettled: false
};
if (folder.isSettled) return;
if (watched[1].isDeleted()) checkFiles(SQLITE_IOERR);
folder.isSettled = now - folder.seenAt > TIMESTAMP_STEP_MS;
}
function folderChangedAt() {
try {
return files.lstat(folderPath).changedAt;
} catch  {
return NaN;
}
}
function textOf(rows) {
let text = "";
for (const row of rows)text += \`\${row.join("\\0")}\\0\`;
return text;
}
function read([statement, keys, ...parameters]) {
if (keys === 0) return textOf(statementOf(statement).all(...parameters));
const query = paged[statement] ??= new PagedQuery(database, setup.statements[statement]);
let [text, length] = [
"",
0
];
for(let left = parameters.pop();;){
const { rows, isLast } = query.next(parameters, left);
for (const row of rows){
text += \`\${row.join("\\0")}\\0\`;
length += row.at(-1).length;
if (length >= PAGE_LENGTH) return text;
}
left -= rows.length;
if (isLast || left === 0) return text;
parameters.splice(-keys, keys, ...rows.at(-1).slice(0, keys));
}
}
const requests = {
open ({ path, isReader, slot: memory }) {
slot = memory;
if (isReader) file = path;
else {
file = fullNameOf(path);
checkFile(file);
folderPath = file.replace(/[^/\\\\]+$/, "");
unlock = lockFile(\`\${file}-lock\`);
if (unlock === undefined) throw Object.assign(new Error("The file is locked"), {
errcode: SQLITE_BUSY
});
checkLogBelongs(file);
}
connect(isReader);
return file;
},
run,
query: (sql)=>textOf(prepareRows(database, sql).all()),
prepare,
write (steps) {
const parts = steps.split("\\0");
checkFilesIfDue();
begin.run();
try {
let selected = "";
for(let at = 0, step = 0; at < parts.length; step++){
const name = parts[at];
const count = Number(parts[at + 1]);
const statement = statementOf(parseInt(name));
const parameters = parts.slice(at + 2, at + 2 + count);
const mark = name[name.length - 1];
if (mark === "=") selected = statement.all(...parameters)[0]?.[0] ?? "";
else if (mark === "+") statement.run(selected, ...parameters);
else if (statement.run(...parameters).changes === 0 && mark === "!") {
rollback.run();
return {
stoppedAt: step
};
}
at += 2 + count;
}
commit.run();
if (slot !== undefined) Atomics.notify(slot.answered, 0);
checkLog();
return undefined;
} catch (error) {
if (database.isTransaction) rollback.run();
throw error;
}
},
read (groupsAsJson) {
if (gone !== undefined) throw gone;
const groups = JSON.parse(groupsAsJson);
const results = [];
beginReading.run();
try {
for(let length = 0; results.length < groups.length && length < PAGE_LENGTH;){
const texts = groups[results.length].map(read);
results.push(texts);
for (const text of texts)length += text.length;
}
} catch (error) {
if (results.length === 0) throw error;
} finally{
if (database.isTransaction) commit.run();
}
return results;
},
emptyLog,
erase,
copy: (request)=>copyDatabase(database, request, (pages)=>replyPort.postMessage([
0,
pages
])),
export: ()=>(exported ??= exportChunks(database)).next().value,
import: (chunks)=>(imported ??= newImport(database)).take(chunks),
endImport (id) {
checkFilesIfDue();
const row = (imported ??= newImport(database)).end(id);
imported = undefined;
checkLog();
return row;
},
dropImport () {
imported?.drop();
imported = undefined;
},
async start ({ program, port }) {
const { promise, resolve, reject } = Promise.withResolvers();
const other = startThread(program, ([id])=>id === 0 ? other.postMessage(port, [
port
]) : resolve(), (why)=>reject(new Error(why)));
await promise.finally(()=>other.close());
},
close () {
try {
database?.close();
} finally{
for (const handle of watched ?? [])handle.close();
unlock?.();
}
}
};
let replyPort;
async function handleMessage({ data }) {
if (data instanceof MessagePort) {
replyPort = data;
data.onmessage = handleMessage;
return replyPort.postMessage([
0
]);
}
const [id, name, argument] = data;
try {
const answer = requests[name](argument);
const result = answer instanceof Promise ? await answer : answer;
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
} catch (error) {
replyWithError(id, error);
}
if (slot !== undefined && SLOT_REQUESTS.includes(name)) serveSlot(slot, id, slotServer);
if (name === "close" && replyPort !== thread) thread.postMessage([
id
]);
}
const slotServer = {
perform: (name, argument)=>requests[name](argument),
reply: (id, result)=>replyPort.postMessage([
id,
result
]),
fail: replyWithError
};
function replyWithError(id, error) {
const { message, errcode = -1, name, code } = error;
replyPort.postMessage([
id,
undefined,
{
message,
code: errcode,
name: name === "Error" ? code ?? name : name
}
]);
}
function serve(parent) {
thread = replyPort = parent;
thread.onmessage = handleMessage;
thread.postMessage([
0
]);
}
return { serve };
})();
modules["src/durable/store/sqlite/worker/main.ts"].serve(parent);
}`;
