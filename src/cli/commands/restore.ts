/**
 * `cinema restore`: reads a backup into a store that has no data.
 * @module
 */

import { open } from "node:fs/promises";
import { pathOf } from "../../store/sqlite/path.ts";
import { textOf } from "../../../src/base/data/error_text.ts";
import { asUsage } from "../arguments.ts";
import type { Command, CommandContext } from "../command.ts";
import { codeOf, UsageError } from "../errors.ts";
import { reportProgress } from "../output/progress.ts";
import { durationText, label, sizeText } from "../output/text.ts";
import { namedTarget } from "../targets/connect.ts";
import { openEmpty } from "../targets/empty_store.ts";

/** The command. */
export const RESTORE: Command = {
  name: "restore",
  operands: ["<file>"],
  summary: "Read a backup into a new or empty store",
  details: "The backup may come from SQLite or PostgreSQL, and go into either. The store gets all of it or nothing. " +
    '"-" reads from stdin. Name the store with --db, and start its service afterwards.',
  options: {},
  examples: ["shop.jsonl.gz --db data/shop.db", "- --db postgres://shop@localhost/shop < shop.jsonl"],
  async run(args, context) {
    const { terminal, clock, signal } = context;
    const path = args.operands[0]!;
    const where = namedTarget(args, context.env);
    if (where.is === "service") throw new UsageError("A running service cannot restore: name a new store with --db");
    const { chunks, size } = path === "-" ? { chunks: context.stdin(), size: 0 } : await openBackup(path, context);
    const store = await openEmpty(where, context);
    context.ifInterrupted("The store has all of the backup or nothing. Run the command again: it refuses a full store");
    const startedAt = clock.now();
    let lines = 0;
    let bytes = 0;
    {
      const total = size > 0 ? ` of ${sizeText(size)}` : "";
      using _reports = reportProgress(context, () => `Restoring: ${lines} lines, ${sizeText(bytes)}${total}`);
      const backup = streamOf(chunks, (chunk) => bytes += chunk.length);
      await store.import(backup, { signal, onProgress: (count) => lines = count });
    }
    context.ifInterrupted("The backup is restored");
    if (args.has("json")) return await terminal.printJson([{ file: path, lines, bytes }]);
    const figures = `${lines} lines, ${sizeText(bytes)}, in ${durationText(clock.now() - startedAt)}`;
    await terminal.print([`Restored ${path === "-" ? "the backup" : label(path)}: ${figures}`]);
  },
};

/** The size is 0 for a pipe. */
async function openBackup(
  given: string,
  { cleanUp }: CommandContext,
): Promise<{ readonly chunks: AsyncIterable<Uint8Array>; readonly size: number }> {
  const path = asUsage(() => pathOf(given));
  try {
    const file = cleanUp.adopt(await open(path), (file) => file.close());
    const found = await file.stat();
    if (found.isDirectory()) throw new Error("it is a folder");
    return { chunks: file.createReadStream(), size: found.size };
  } catch (cause) {
    const why = codeOf(cause) === "ENOENT" ? "there is no such file" : textOf(cause);
    throw new Error(`Cannot read ${JSON.stringify(path)}: ${why}`, { cause });
  }
}

/** Unlike that of `ReadableStream.from`, its cancellation does not wait for a silent source. */
function streamOf(chunks: AsyncIterable<Uint8Array>, onChunk: (chunk: Uint8Array) => void): ReadableStream<Uint8Array> {
  const iterator = chunks[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await iterator.next();
      if (done) return controller.close();
      onChunk(value);
      controller.enqueue(value);
    },
  });
}
