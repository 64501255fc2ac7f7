/**
 * Reads the input of an import, and detects its compression and text encoding.
 * @module
 */

import { textOf } from "../base/data/error_text.ts";
import { ignore } from "../base/waiting/ignore.ts";
import { LINE_FEED, lineError } from "./line_fields.ts";

/** The chunk size of an import, small enough not to block the event loop or delay commits. */
export const IMPORT_CHUNK_BYTES = 262_144;

/** The chunk size for decoder input. It is small because gzip can expand data a thousandfold. */
const DECODE_CHUNK_BYTES = 16_384;

/** The number of leading bytes needed to detect a file's format. */
const HEAD_BYTES = 6;

/** The error messages for unsupported file formats, by magic number in hex. */
const UNSUPPORTED_FORMATS: Readonly<Record<string, string>> = {
  "504b0304": "the file is a ZIP archive; extract the export first",
  "28b52ffd": "the file is compressed with zstd; decompress it first",
  "fd377a585a": "the file is compressed with xz; decompress it first",
  "425a68": "the file is compressed with bzip2; decompress it first",
  "377abcaf": "the file is a 7z archive; extract the export first",
  "53514c697465": "the file is a SQLite database; open it with SqliteStore.open(), and import its export()",
  "fffe0000": "the file is UTF-32; save it as UTF-8",
  "0000feff": "the file is UTF-32; save it as UTF-8",
};

type Chunk = Uint8Array<ArrayBuffer>;
type Chunks = AsyncGenerator<Chunk, void>;

/**
 * Reads an export as UTF-8, in chunks of at most `IMPORT_CHUNK_BYTES` that the caller owns. It undoes gzip and UTF-16.
 * The source is cancelled if the caller stops early or `signal` aborts.
 *
 * @throws {TypeError} If `source` is not a `ReadableStream` of bytes.
 */
export async function* readImport(source: ReadableStream<Uint8Array>, signal: AbortSignal): Chunks {
  if (typeof source?.getReader !== "function") {
    const remedy = "use Readable.toWeb() for a Node.js stream, and new Blob([text]).stream() for a string";
    throw new TypeError(`Cannot import: the argument must be a ReadableStream of bytes; ${remedy}`);
  }
  const reader = source.getReader();
  const cancel = () => reader.cancel(signal.reason).catch(ignore("The import ends anyway, and says why"));
  signal.addEventListener("abort", cancel);
  try {
    yield* asUtf8(chunksOf(reader, signal), true);
  } finally {
    signal.removeEventListener("abort", cancel);
    await cancel();
    reader.releaseLock();
  }
}

async function* chunksOf(reader: ReadableStreamDefaultReader<Uint8Array>, signal: AbortSignal): Chunks {
  for (signal.throwIfAborted();;) {
    const { value, done } = await reader.read();
    signal.throwIfAborted();
    if (done) return;
    // Not `instanceof`, which fails for arrays of another realm, as under Jest.
    if (!ArrayBuffer.isView(value)) {
      throw new TypeError(`Cannot import: the stream must have Uint8Array chunks, but has one of type ${typeof value}`);
    }
    const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
    for (let from = 0; from < bytes.length; from += IMPORT_CHUNK_BYTES) {
      yield bytes.slice(from, from + IMPORT_CHUNK_BYTES);
      signal.throwIfAborted();
    }
  }
}

/** Converts gzip or UTF-16 input to plain UTF-8. The format is detected from the first bytes. */
async function* asUtf8(source: Chunks, mayBeGzip: boolean): Chunks {
  const leadingChunks: Chunk[] = [];
  let head = "";
  while (head.length < 2 * HEAD_BYTES) {
    const { value, done } = await source.next();
    if (done) break;
    leadingChunks.push(value);
    head += value.subarray(0, HEAD_BYTES).toHex();
  }
  const unsupportedMagic = Object.keys(UNSUPPORTED_FORMATS).find((start) => head.startsWith(start));
  if (unsupportedMagic !== undefined) throw lineError(1, UNSUPPORTED_FORMATS[unsupportedMagic]!);
  const all = (async function* (): Chunks {
    yield* leadingChunks;
    yield* source;
  })();
  if (head.startsWith("1f8b")) {
    if (!mayBeGzip) throw lineError(1, "the file was compressed with gzip twice; decompress it first");
    yield* asUtf8(decodeChunks(all, "gzip", new DecompressionStream("gzip")), false);
  } else if (/^(fffe|7b00)/.test(head)) yield* decodeChunks(all, "UTF-16", transcoder("utf-16le"));
  else if (/^(feff|007b)/.test(head)) yield* decodeChunks(all, "UTF-16", transcoder("utf-16be"));
  else yield* all;
}

function transcoder(encoding: string): ReadableWritablePair<Chunk, Chunk> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const encoder = new TextEncoder();
  return new TransformStream({
    transform: (bytes, controller) => controller.enqueue(encoder.encode(decoder.decode(bytes, { stream: true }))),
    flush: () => void decoder.decode(),
  });
}

/** Passes `source` through `decoder`, and distinguishes the decoder's errors from those of the source. */
async function* decodeChunks(source: Chunks, formatName: string, decoder: ReadableWritablePair<Chunk, Chunk>): Chunks {
  let failure: { readonly error: unknown } | undefined;
  const input = new ReadableStream<Chunk>(
    {
      async pull(controller) {
        const { value, done } = await source.next().catch((error) => {
          failure = { error };
          throw error;
        });
        if (done) return controller.close();
        for (let from = 0; from < value.length; from += DECODE_CHUNK_BYTES) {
          controller.enqueue(value.slice(from, from + DECODE_CHUNK_BYTES));
        }
      },
    },
    { highWaterMark: 0 },
  );
  let line = 1;
  try {
    for await (const bytes of input.pipeThrough(decoder)) {
      for (let at = bytes.indexOf(LINE_FEED); at !== -1; at = bytes.indexOf(LINE_FEED, at + 1)) line++;
      for (let from = 0; from < bytes.length; from += IMPORT_CHUNK_BYTES) {
        yield bytes.slice(from, from + IMPORT_CHUNK_BYTES);
      }
    }
  } catch (error) {
    if (failure !== undefined) throw failure.error;
    // Node.js wraps the error of zlib in one without a message.
    const why = textOf(error) || textOf((error as Error).cause ?? "");
    throw lineError(line, `the ${formatName} data is damaged or was cut off, in this line or after it: ${why}`);
  }
}
