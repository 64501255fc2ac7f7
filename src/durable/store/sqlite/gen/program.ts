/**
 * Generated from `../worker/` by `deno task worker`. Do not edit.
 * @module
 */

/** The program of the SQLite thread: a function of the port to its parent and the module `node:sqlite`. */
export const PROGRAM: string = `(parent, sqlite) => {
"use strict";
const modules = {};
modules["src/durable/store/sqlite/commit_slot.ts"] = (() => {
const SLOT_BYTES = 131_072;
class CommitSlot {
memory;
#encoder = new TextEncoder();
#onStored;
#pendingId;
#isClosed = false;
constructor(onStored){
const word = ()=>new Int32Array(new SharedArrayBuffer(4));
const bytes = new Uint8Array(new SharedArrayBuffer(SLOT_BYTES));
this.memory = {
state: word(),
posted: word(),
stored: word(),
bytes
};
this.#onStored = onStored;
this.#watch();
}
offer(id, text) {
const { state, bytes } = this.memory;
if (text === "" || text.length > SLOT_BYTES || Atomics.load(state, 0) !== -1) return false;
const { read, written } = this.#encoder.encodeInto(text, bytes);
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
const id = this.#pendingId;
if (id === undefined || Atomics.load(this.memory.stored, 0) !== (id | 0)) return;
this.#pendingId = undefined;
this.#onStored(id);
}
close() {
this.#isClosed = true;
Atomics.notify(this.memory.stored, 0);
}
async #watch() {
const { stored } = this.memory;
while(!this.#isClosed){
const seen = Atomics.load(stored, 0);
this.poll();
await Atomics.waitAsync(stored, 0, seen).value;
}
}
}
function serveSlot({ state, posted, stored, bytes }, lastId, commit) {
const WAIT_MS = 5;
const decoder = new TextDecoder();
Atomics.store(state, 0, -1);
for(let id = lastId + 1;; id++){
if (Atomics.load(posted, 0) === (lastId | 0)) Atomics.wait(state, 0, -1, WAIT_MS);
const length = Atomics.exchange(state, 0, 0);
if (length <= 0 || !commit(id, decoder.decode(bytes.slice(0, length)))) return;
Atomics.store(state, 0, -1);
Atomics.store(stored, 0, id);
Atomics.notify(stored, 0);
}
}
return { CommitSlot, serveSlot };
})();
modules["src/durable/store/sqlite/platform.ts"] = (() => {
function isSupported() {
return typeof Deno !== "undefined" ? !/^(1|2\\.[0-7])\\./.test(Deno.version.deno) : "setReturnArrays" in (process.getBuiltinModule?.("node:sqlite")?.StatementSync.prototype ?? {});
}
function startThread(main, onMessage, failed) {
if (typeof Deno !== "undefined") {
const text = \`import * as sqlite from "node:sqlite"; (\${main})(self, sqlite)\`;
const worker = new Worker(\`data:text/javascript,\${encodeURIComponent(text)}\`, {
type: "module"
});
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
worker.on("exit", ()=>failed("it has ended"));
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
lstat: Deno.lstatSync,
makeFolders: (path)=>Deno.mkdirSync(path, {
recursive: true
}),
touch: (path)=>Deno.writeTextFileSync(path, "", {
append: true
}),
rename: Deno.renameSync,
remove: Deno.removeSync,
watch (path) {
const file = Deno.openSync(path);
return {
isDeleted: ()=>file.statSync().nlink === 0,
close: ()=>file.close()
};
}
};
}
const fs = process.getBuiltinModule("node:fs");
return {
realPath: fs.realpathSync,
lstat: fs.lstatSync,
makeFolders: (path)=>fs.mkdirSync(path, {
recursive: true
}),
touch: (path)=>fs.appendFileSync(path, ""),
rename: fs.renameSync,
remove: fs.unlinkSync,
watch (path) {
const file = fs.openSync(path, "r");
return {
isDeleted: ()=>fs.fstatSync(file).nlink === 0,
close: ()=>fs.closeSync(file)
};
}
};
}
return { isSupported, startThread, tryLock, platformFiles };
})();
modules["src/durable/store/exported_lines.ts"] = (() => {
function newLineReader(put) {
const LINE_BYTES_MAX = 67_108_864;
const KIND_LENGTH_MAX = 100;
const KEY_LENGTH_MAX = 1_000;
const VALUE_LENGTH_MAX = 16_777_216;
const NAME_LENGTH_MAX = 10_000;
const decoder = new TextDecoder("utf-8", {
fatal: true
});
let lines = 0;
let events = 0;
let tells = 0;
let isOver = false;
let rest = [];
let restBytes = 0;
function wrong(why, line = lines, name = "Invalid") {
return Object.assign(new Error(\`Line \${line}: \${why}\`), {
name
});
}
function textIn(fields, name, lengthMax) {
const text = fields[name];
if (typeof text !== "string" || text.length > lengthMax || text.includes("\\0") || !text.isWellFormed()) {
throw wrong(\`"\${name}" must be a text of at most \${lengthMax} whole characters, without \\\\0\`);
}
return text;
}
function wholeIn(fields, name) {
const value = fields[name];
if (Number.isSafeInteger(value)) return value;
throw wrong(\`"\${name}" must be a whole number\`);
}
function countIn(fields, name) {
const value = wholeIn(fields, name);
if (value >= 0) return value;
throw wrong(\`"\${name}" must not be negative\`);
}
function jsonIn(fields, name) {
const value = fields[name];
if (typeof value !== "object" || value === null || Array.isArray(value)) {
throw wrong(\`"\${name}" must be an object\`);
}
const text = JSON.stringify(value);
if (text.length <= VALUE_LENGTH_MAX) return text;
throw wrong(\`"\${name}" has \${text.length} characters: the limit is \${VALUE_LENGTH_MAX}\`);
}
function messageIn(fields, name) {
const text = jsonIn(fields, name);
textIn(fields[name], "type", NAME_LENGTH_MAX);
return text;
}
function takeFields(fields) {
if (isOver) throw wrong('there is something after the line {"end":true}');
if (lines === 1) {
if (fields["format"] !== "cinema-durable") throw wrong("it is not the beginning of an exported store");
if (fields["version"] === 1) return;
throw wrong(\`the format has version \${String(fields["version"])}, and this version of Cinema knows 1\`);
}
if (fields["end"] === true) {
isOver = true;
return;
}
if ("projection" in fields) {
const name = textIn(fields, "projection", KEY_LENGTH_MAX);
return put([
lines,
"projection",
"",
name,
0,
null,
null,
null,
null,
null,
events
]);
}
const kind = textIn(fields, "kind", KIND_LENGTH_MAX);
if (kind === "" || kind.includes("/")) throw wrong('"kind" must have at least one character, and no "/"');
const stream = \`\${kind}/\${textIn(fields, "key", KEY_LENGTH_MAX)}\`;
for (const part of [
"state",
"snapshot"
]){
if (!(part in fields)) continue;
const text = part === "state" && fields[part] === null ? "" : jsonIn(fields, part);
const missing = fields["missing"] === undefined ? "" : JSON.stringify(fields["missing"]);
const [seq, version] = [
countIn(fields, "seq"),
countIn(fields, "version")
];
return put([
lines,
part,
stream,
"",
seq,
version,
null,
null,
text,
missing,
null
]);
}
if ("answered" in fields) {
const [id, content] = [
textIn(fields, "answered", NAME_LENGTH_MAX),
textIn(fields, "content", NAME_LENGTH_MAX)
];
const [at, until] = [
wholeIn(fields, "at"),
wholeIn(fields, "until")
];
return put([
lines,
"answered",
stream,
id,
0,
null,
at,
until,
jsonIn(fields, "answer"),
content,
null
]);
}
if ("timer" in fields) {
const name = textIn(fields, "timer", NAME_LENGTH_MAX);
const isFar = typeof fields["dueAt"] === "number" && fields["dueAt"] > Number.MAX_SAFE_INTEGER;
const dueAt = isFar ? Number.MAX_SAFE_INTEGER : wholeIn(fields, "dueAt");
return put([
lines,
"timer",
stream,
name,
0,
null,
dueAt,
null,
messageIn(fields, "message"),
null,
null
]);
}
if ("event" in fields) {
const name = textIn(fields, "event", NAME_LENGTH_MAX);
const [seq, at, version] = [
countIn(fields, "seq"),
wholeIn(fields, "at"),
countIn(fields, "version")
];
return put([
lines,
"event",
stream,
"",
seq,
version,
at,
null,
jsonIn(fields, "data"),
name,
events++
]);
}
if ("tell" in fields) {
return put([
lines,
"tell",
stream,
"",
tells,
null,
null,
null,
messageIn(fields, "tell"),
null,
tells++
]);
}
throw wrong("nothing is known of a line with these fields");
}
function takeLine(bytes) {
lines++;
let fields;
try {
const text = decoder.decode(bytes);
if (text.trim() === "") return void lines--;
fields = JSON.parse(text);
} catch (error) {
throw wrong(\`it is no JSON: \${error.message}\`);
}
if (typeof fields !== "object" || fields === null || Array.isArray(fields)) throw wrong("it must be an object");
takeFields(fields);
}
function takeBytes(bytes) {
let from = 0;
for(let end = bytes.indexOf(10); end !== -1; end = bytes.indexOf(10, from)){
const line = bytes.subarray(from, end);
if (restBytes > 0) takeRest(line);
else takeLine(line);
from = end + 1;
}
if (from === bytes.length) return;
rest.push(bytes.subarray(from));
restBytes += bytes.length - from;
if (restBytes <= LINE_BYTES_MAX) return;
throw wrong(\`it is longer than \${LINE_BYTES_MAX} bytes\`, lines + 1);
}
function takeRest(last) {
const bytes = new Uint8Array(restBytes + last.length);
let at = 0;
for (const part of [
...rest,
last
]){
bytes.set(part, at);
at += part.length;
}
rest = [];
restBytes = 0;
takeLine(bytes);
}
return {
get lines () {
return lines;
},
get events () {
return events;
},
take: takeBytes,
end () {
if (restBytes > 0) takeRest(new Uint8Array());
if (!isOver) throw wrong('the file was cut off: {"end":true} must come after it');
},
wrong
};
}
return { newLineReader };
})();
modules["src/durable/store/sqlite/worker/transfer.ts"] = (() => {
const { EVENT_ID_STEP } = {"EVENT_ID_STEP":1024};
const { newLineReader } = modules["src/durable/store/exported_lines.ts"];
function exportLines(database) {
const CHUNK_LENGTH = 262_144;
const encoder = new TextEncoder();
function* rows(columns, table, ...first) {
const names = columns.split(", ").slice(0, first.length).join(", ");
const query = database.prepare(\`select \${columns} from \${table}
where (\${names}) > (\${first.map(()=>"?")}) order by \${names} limit 100\`);
query.setReturnArrays(true);
for(let last = first;;){
const page = query.all(...last);
yield* page;
if (page.length === 0) return;
last = page.at(-1).slice(0, first.length);
}
}
function about(stream) {
const [kind] = \`\${stream}\`.split("/", 1);
return \`{"kind":\${JSON.stringify(kind)},"key":\${JSON.stringify(\`\${stream}\`.slice(kind.length + 1))}\`;
}
function* lines() {
yield '{"format":"cinema-durable","version":1}';
for (const part of [
"state",
"snapshot"
]){
const states = rows("stream, seq, version, text, missing", part, "");
for (const [stream, seq, version, text, missing] of states){
const more = missing === "" ? "" : \`,"missing":\${missing}\`;
yield \`\${about(stream)},"\${part}":\${text === "" ? "null" : text},"seq":\${seq},"version":\${version}\${more}}\`;
}
}
for (const row of rows("stream, id, content, answer, at, until", "answered", "", "")){
const [stream, id, content, answer, at, until] = row;
const given = \`"content":\${JSON.stringify(content)},"answer":\${answer},"at":\${at},"until":\${until}\`;
yield \`\${about(stream)},"answered":\${JSON.stringify(id)},\${given}}\`;
}
for (const [stream, name, dueAt, text] of rows("stream, name, cast(due_at as real), text", "timer", "", "")){
yield \`\${about(stream)},"timer":\${JSON.stringify(name)},"dueAt":\${dueAt},"message":\${text}}\`;
}
const projections = [
...rows("id, projection", "cursor", -1, "")
];
function* toldUpTo(id) {
while(projections[0] !== undefined && Number(projections[0][0]) < id){
yield \`{"projection":\${JSON.stringify(projections.shift()[1])}}\`;
}
}
for (const row of rows("id, stream, seq, version, name, text, at", "event", 0)){
const [id, stream, seq, version, name, text, at] = row;
if (projections.length > 0) yield* toldUpTo(Number(id));
const happened = \`"event":\${JSON.stringify(name)},"seq":\${seq},"at":\${at},"version":\${version}\`;
yield \`\${about(stream)},\${happened},"data":\${text}}\`;
}
yield* toldUpTo(Infinity);
for (const [, , target, text] of rows("position, n, target, text", "tell", 0, 0)){
yield \`\${about(target)},"tell":\${text}}\`;
}
yield '{"end":true}';
}
for (const sql of [
"begin",
"select * from shard"
])database.prepare(sql).all();
const all = lines();
return {
next () {
let text = "";
while(text.length < CHUNK_LENGTH){
const { value, done } = all.next();
if (done) break;
text += \`\${value}\\n\`;
}
return text === "" ? undefined : encoder.encode(text);
}
};
}
function newImport(database) {
run("drop table if exists incoming", \`create table incoming(line integer primary key, part text not null, stream text not null, name text not null,
seq integer not null, version integer, at integer, until integer, text text, more text, n integer)\`, "create unique index incoming_of on incoming(stream, part, name, seq)");
const insert = database.prepare("insert into incoming values(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
function run(...texts) {
for (const sql of texts)database.prepare(sql).run();
}
const reader = newLineReader((row)=>{
try {
insert.run(...row);
} catch (error) {
if ((error.errcode & 0xff) !== 19) throw error;
throw reader.wrong(\`there is another line for the same \${row[1]}\`);
}
});
function inTransaction(act) {
run("begin immediate");
try {
const result = act();
run("commit");
return result;
} catch (error) {
if (database.isTransaction) run("rollback");
throw error;
}
}
function first(sql) {
return database.prepare(sql).get();
}
function check() {
const gap = first(\`select min(line) as line, stream from incoming as event where part = 'event' group by stream
having count(*) <> max(seq) - min(seq) + 1 or min(seq) > 1 + coalesce((select seq from incoming
where stream = event.stream and part = 'state'), 0) limit 1\`);
if (gap !== undefined) throw reader.wrong(\`some events of \${gap["stream"]} are missing\`, Number(gap["line"]));
const known = [
"state",
"event",
"answered",
"timer"
].map((table)=>\`exists(select 1 from \${table} where \${table}.stream = actor.stream)\`);
const taken = first(\`select stream, (select min(line) from incoming where incoming.stream = actor.stream) as line
from (select distinct stream from incoming where part not in ('projection', 'tell')) as actor
where \${known.join(" or ")} limit 1\`);
if (taken === undefined) return;
throw reader.wrong(\`there is something of \${taken["stream"]} in the store already\`, Number(taken["line"]), "Exists");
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
run(\`insert into cursor select name, \${from} + n - 1 from incoming where part = 'projection'
and not exists(select 1 from event) on conflict do nothing\`, "insert into state select stream, seq, version, text, more from incoming where part = 'state'", "insert into snapshot select stream, seq, version, text, more from incoming where part = 'snapshot'", "insert into answered select stream, name, more, text, at, until from incoming where part = 'answered'", "insert into timer(stream, name, due_at, text) select stream, name, at, text from incoming where part = 'timer'", \`insert into event select \${from} + n, stream, seq, version, more, text, at from incoming
where part = 'event' order by line\`, \`insert into tell(position, n, target, text) select \${next}, n, stream, text from incoming where part = 'tell'\`, \`insert into obsolete select stream, max(seq) from incoming where part = 'event' and more = '~deleted'
group by stream\`, "insert or ignore into unindexed select substr(stream, 1, instr(stream, '/') - 1) from incoming where part = 'state'", "insert into epoch select epoch, position from shard", "drop table incoming");
database.prepare("update shard set epoch = epoch + 1, claim = ?, position = ?").run(id, next);
return Object.values(first("select epoch, claim, position from shard")).join("\\0") + "\\0";
});
},
drop () {
run("drop table if exists incoming");
}
};
}
return { exportLines, newImport };
})();
modules["src/durable/store/sqlite/worker/main.ts"] = (() => {
const { backup, DatabaseSync } = sqlite;
const { PAGE_LENGTH } = {"PAGE_LENGTH":1048576};
const { serveSlot } = modules["src/durable/store/sqlite/commit_slot.ts"];
const { platformFiles, startThread, tryLock } = modules["src/durable/store/sqlite/platform.ts"];
const { exportLines, newImport } = modules["src/durable/store/sqlite/worker/transfer.ts"];
const [SQLITE_BUSY, SQLITE_IOERR] = [
5,
10
];
const BUSY_MS = 5_000;
const ROWS_AT_A_TIME = 100;
const CHECK_INTERVAL_MS = 50;
const TIMESTAMP_STEP_MS = 2_000;
const nowMs = ()=>performance.now();
const files = platformFiles();
let thread;
let file;
let database;
let unlock;
let setup = {
settings: [],
statements: []
};
let prepared = [];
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
function fullNameOf(path) {
try {
return files.realPath(path);
} catch (error) {
if (error.code !== "ENOENT") throw error;
}
const [, folder, name] = /^(?:(.*)[/\\\\])?([^/\\\\]+)$/.exec(path);
const parent = folder === undefined ? "." : folder === "" ? "/" : folder;
files.makeFolders(parent);
return \`\${files.realPath(parent).replace(/[/\\\\]$/, "")}/\${name}\`;
}
function connect(isReader) {
database = new DatabaseSync(file, {
readOnly: isReader,
timeout: BUSY_MS
});
}
function run(texts) {
for (const sql of texts)database.prepare(sql).all();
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
prepared = setup.statements.map((sql)=>{
const statement = database.prepare(sql);
statement.setReturnArrays(true);
return statement;
});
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
files.watch(file),
files.watch(\`\${file}-wal\`)
];
return;
}
const [main, log] = watched;
if (main.isDeleted()) {
throw gone = Object.assign(new Error("the file was deleted or replaced while it was open"), {
name: "Deleted"
});
}
if (!log.isDeleted()) return;
const { busy } = database.prepare("pragma wal_checkpoint(full)").get();
if (busy !== 0) throw Object.assign(new Error("The log was deleted while the file is read"), {
errcode: code
});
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
return files.lstat(folderPath).mtime?.getTime() ?? NaN;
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
const query = prepared[statement];
if (keys === 0) return textOf(query.all(...parameters));
let left = parameters.pop();
let text = "";
for(let length = 0; left > 0; left -= ROWS_AT_A_TIME){
const limit = Math.min(left, ROWS_AT_A_TIME);
const rows = query.all(...parameters, limit);
for (const row of rows){
text += \`\${row.join("\\0")}\\0\`;
length += row.at(-1).length;
if (length >= PAGE_LENGTH) return text;
}
if (rows.length < limit) break;
parameters.splice(-keys, keys, ...rows.at(-1).slice(0, keys));
}
return text;
}
const requests = {
open ({ path, isReader, slot: memory }) {
slot = memory;
if (isReader) file = path;
else {
file = fullNameOf(path);
folderPath = file.replace(/[^/\\\\]+$/, "");
unlock = lockFile(\`\${file}-lock\`);
if (unlock === undefined) throw Object.assign(new Error("The file is locked"), {
errcode: SQLITE_BUSY
});
}
connect(isReader);
return file;
},
run,
query (sql) {
const query = database.prepare(sql);
query.setReturnArrays(true);
return textOf(query.all());
},
prepare,
write (steps) {
const parts = steps.split("\\0");
checkFilesIfDue();
begin.run();
try {
for(let at = 0, step = 0; at < parts.length; step++){
const name = parts[at];
const count = Number(parts[at + 1]);
const { changes } = prepared[parseInt(name)].run(...parts.slice(at + 2, at + 2 + count));
if (changes === 0 && name.endsWith("!")) {
rollback.run();
return {
stoppedAt: step
};
}
at += 2 + count;
}
commit.run();
if (slot !== undefined) Atomics.notify(slot.stored, 0);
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
async copy ({ path, stop }) {
run([
"begin",
"select * from shard"
]);
const taken = Object.assign(new Error("There is a file already"), {
name: "AlreadyExists"
});
if (exists(path)) throw taken;
const name = \`\${path}-part\`;
const unlockPart = lockFile(\`\${name}-lock\`);
if (unlockPart === undefined) throw taken;
try {
if (exists(path)) throw taken;
for (const left of [
name,
\`\${name}-journal\`
])remove(left);
await backup(database, name, {
rate: 100,
progress ({ totalPages, remainingPages }) {
if (Atomics.load(stop, 0) !== 0) throw new Error("The copy was ended");
replyPort.postMessage([
0,
totalPages - remainingPages
]);
}
});
files.rename(name, path);
} catch (error) {
remove(name);
throw error;
} finally{
unlockPart();
remove(\`\${name}-lock\`);
}
},
export: ()=>(exported ??= exportLines(database)).next(),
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
function exists(path) {
try {
files.lstat(path);
return true;
} catch (error) {
if (error.code === "ENOENT") return false;
throw error;
}
}
function remove(path) {
if (exists(path)) files.remove(path);
}
function lockFile(path) {
if (!exists(path)) files.touch(path);
return tryLock(path, DatabaseSync);
}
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
replyPort.postMessage([
id,
result
], result instanceof Uint8Array ? [
result.buffer
] : []);
} catch (error) {
replyWithError(id, error);
}
if (name === "write" && slot !== undefined) serveSlot(slot, id, writeFromSlot);
if (name === "close" && replyPort !== thread) thread.postMessage([
id
]);
}
function writeFromSlot(id, steps) {
try {
const stopped = requests.write(steps);
if (stopped === undefined) return true;
replyPort.postMessage([
id,
stopped
]);
} catch (error) {
replyWithError(id, error);
}
return false;
}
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
