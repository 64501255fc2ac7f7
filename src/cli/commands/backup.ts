/**
 * `cinema backup`: writes an export of the store, and checks that it is complete.
 * @module
 */

import { textOf } from "../../../src/base/data/error_text.ts";
import type { Command } from "../command.ts";
import { Interruption } from "../errors.ts";
import { reportProgress } from "../output/progress.ts";
import { durationText, label, sizeText } from "../output/text.ts";
import { BackupFile } from "./backup_file.ts";

/** The command. */
export const BACKUP: Command = {
  name: "backup",
  operands: ["<file>"],
  summary: "Write a consistent export of the store",
  details:
    "It has JSON lines, which cinema restore reads into SQLite or PostgreSQL. The file appears only once it is " +
    'complete. A name that ends in .gz is compressed, and "-" writes to stdout. With --service, the observer needs ' +
    "its option admin.",
  options: { force: { help: "Replace the file if it is an earlier backup" } },
  examples: [
    "shop.jsonl.gz --db postgres://shop@localhost/shop",
    "latest.jsonl --force --service http://localhost:8000/observer/",
    "- | zstd > shop.jsonl.zst",
  ],
  async run(args, context) {
    const { terminal, clock, cleanUp } = context;
    const path = args.operands[0]!;
    if (path === "-") args.refuse(["json", "force"], "when the backup goes to stdout");
    const stdout = path === "-" ? terminal.raw() : undefined;
    const file = stdout ? undefined : new BackupFile(path, args.has("force"));
    const target = await context.connect();
    const consequence = file ? "No backup was written" : "The backup is incomplete";
    context.ifInterrupted(consequence);
    const startedAt = clock.now();
    const tally = new Tally();
    let bytes: number;
    try {
      using _reports = reportProgress(context, () => `Backing up: ${tally.lines} lines, ${sizeText(tally.bytes)}`);
      const chunks = checked(target.export(), tally, context.signal);
      if (file) bytes = await cleanUp.use(file).write(chunks, context.signal);
      else {
        for await (const chunk of chunks) await stdout!.write(chunk);
        bytes = tally.bytes;
      }
    } catch (cause) {
      throw cause instanceof Interruption ? cause : new Error(`${consequence}: ${textOf(cause)}`, { cause });
    }
    context.ifInterrupted("The backup is complete");
    const { lines } = tally;
    if (args.has("json")) return await terminal.printJson([{ file: path, lines, bytes }]);
    const figures = `${lines} lines, ${sizeText(bytes)}, in ${durationText(clock.now() - startedAt)}`;
    if (file) await terminal.print([`Wrote ${label(path)}: ${figures}`]);
    else terminal.note(`Wrote ${figures}`);
  },
};

const LINE_BREAK = 10;

/** Enough for the last line of an export. */
const TAIL_BYTES = 100;

/** Counts what has arrived of an export. */
class Tally {
  lines = 0;
  bytes = 0;
  #tail = "";

  add(chunk: Uint8Array): void {
    this.bytes += chunk.length;
    for (let at = chunk.indexOf(LINE_BREAK); at >= 0; at = chunk.indexOf(LINE_BREAK, at + 1)) this.lines++;
    this.#tail = (this.#tail + String.fromCharCode(...chunk.subarray(-TAIL_BYTES))).slice(-TAIL_BYTES);
  }

  /** An export ends with the number of its lines. A proxy can end a response early without any error. */
  get isComplete(): boolean {
    return this.#tail.endsWith(`\n{"end":true,"lines":${this.lines}}\n`);
  }
}

async function* checked(
  chunks: AsyncIterable<Uint8Array>,
  tally: Tally,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    tally.add(chunk);
    yield chunk;
  }
  if (!tally.isComplete) throw new Error(`The export was cut off after ${tally.lines} lines`);
}
