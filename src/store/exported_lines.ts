/**
 * Cuts an export into lines, and checks its start, its order and its end. `export_writer.ts` describes the format.
 * Other errors that span several lines, such as a gap between events, are found by each store after it has staged them.
 * @module
 */

import { EXPORT_VERSION, UNICODE_SAMPLE } from "./export_writer.ts";
import { type IncomingRow, incomingRowOf, type RowCounts } from "./incoming_rows.ts";
import { excerpt, isObject, LINE_FEED, lineError, LineFields } from "./line_fields.ts";

/** The maximum size of a line, which is enough for the largest possible state in UTF-8. */
const LINE_BYTES_MAX = 67_108_864;

/** An incremental parser for the lines of an export. */
export interface LineReader {
  /** The number of lines read so far, including empty ones. */
  readonly lines: number;
  /** The number of events read so far. */
  readonly events: number;
  /** Parses the next bytes, which are UTF-8 and must not change afterwards. Throws on an invalid line. */
  take(bytes: Uint8Array): void;
  /** Throws if the export is incomplete. */
  end(): void;
}

/** Creates a reader that passes each line to `put`. */
export function newLineReader(put: (row: IncomingRow) => void): LineReader {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  let line = 0;
  /** The number of non-empty lines read so far. */
  let records = 0;
  const counts: RowCounts = { events: 0, tells: 0 };
  let last = { order: 0, line: 0 };
  let hasSeenEnd = false;
  /** The beginning of a line whose end has not arrived. */
  let partialLine: Uint8Array[] = [];
  let partialLineBytes = 0;

  function checkOrder(order: number): void {
    if (order <= last.order) {
      const found = `its "order" is ${order}, but that of line ${last.line} is ${last.order}`;
      throw lineError(line, `lines were sorted or repeated: ${found}`);
    }
    last = { order, line };
  }

  /** Parses one line. Returns undefined for an empty line, which editors may add. */
  function parse(bytes: Uint8Array, isUnfinished: boolean): LineFields | undefined {
    let text: string | undefined;
    let value: unknown;
    try {
      text = decoder.decode(bytes).trim();
      if (text === "") return undefined;
      value = JSON.parse(text);
    } catch (error) {
      throw lineError(line, whyUnparsed(text, error as Error, isUnfinished && !hasSeenEnd && records > 0));
    }
    if (isObject(value)) return new LineFields(line, value);
    throw lineError(line, `expected one JSON object on each line, but found ${excerpt(text)}`);
  }

  function takeLine(end: Uint8Array, isUnfinished = false): void {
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
    // Skip index rows. Releases that predate indexes export them, but they are valid only in the original store.
    const { kind, collection, answered, content } = fields.values;
    if (kind === "cinema.index" && typeof collection === "string" && collection.startsWith("~")) return;
    // Earlier releases also export crash records, which would collide with those of this store.
    if (kind === "cinema.shard" && answered === "crashes" && content === "") return;
    put(incomingRowOf(fields, counts));
  }

  function joinPartialLine(end: Uint8Array): Uint8Array {
    const bytes = new Uint8Array(partialLineBytes + end.length);
    let at = 0;
    for (const part of [...partialLine, end]) {
      bytes.set(part, at);
      at += part.length;
    }
    partialLine = [];
    partialLineBytes = 0;
    return bytes;
  }

  return {
    get lines() {
      return line;
    },
    get events() {
      return counts.events;
    },
    take(bytes) {
      let from = 0;
      for (let end = bytes.indexOf(LINE_FEED); end !== -1; end = bytes.indexOf(LINE_FEED, from)) {
        takeLine(bytes.subarray(from, end));
        from = end + 1;
      }
      if (from === bytes.length) return;
      partialLine.push(bytes.subarray(from));
      partialLineBytes += bytes.length - from;
      if (partialLineBytes > LINE_BYTES_MAX) throw lineError(line + 1, `it is longer than ${LINE_BYTES_MAX} bytes`);
    },
    end() {
      if (partialLineBytes > 0) takeLine(new Uint8Array(), true);
      if (records === 0) throw lineError(1, "the file is empty");
      if (!hasSeenEnd) {
        throw lineError(line, 'the file was cut off after this line: an export ends with {"end":true,...}');
      }
    },
  };
}

/** Checks the first line of an export. */
function checkStart(fields: LineFields): void {
  const { format, unicode = UNICODE_SAMPLE } = fields.values;
  if (format !== "cinema-durable") {
    const looksLikeExportLine = ["end", "kind", "projection"].some((name) => fields.has(name));
    const cause = looksLikeExportLine ? "lines were sorted or removed" : "this is not an export of Cinema";
    throw lineError(fields.line, `${cause}: an export begins with {"format":"cinema-durable",...}`);
  }
  const version = fields.values["version"];
  if (typeof version !== "number") throw fields.error("version", "a number");
  if (fields.integer("version", 1) > EXPORT_VERSION) {
    const known = `this version of Cinema reads 1 to ${EXPORT_VERSION}; upgrade Cinema`;
    throw lineError(fields.line, `the export has version ${version}, but ${known}`);
  }
  if (unicode === UNICODE_SAMPLE) return;
  const found = `"${UNICODE_SAMPLE}" has become ${excerpt(JSON.stringify(unicode))}`;
  throw lineError(fields.line, `the text was garbled by a conversion from UTF-8 (${found}); copy the export as bytes`);
}

/** Checks the last line of an export against the number of non-empty lines that were read. */
function checkEnd(fields: LineFields, records: number): void {
  const expected = fields.has("lines") ? fields.integer("lines") : records;
  if (expected === records) return;
  const cause = `lines were ${records < expected ? "removed" : "added"}`;
  const remedy = 'if that was intended, delete "lines" from this line';
  throw lineError(fields.line, `${cause}: the export had ${expected}, but this file has ${records}; ${remedy}`);
}

/** The likely cause of a line that cannot be parsed. `text` is undefined if it cannot even be decoded. */
function whyUnparsed(text: string | undefined, error: Error, isTruncated: boolean): string {
  if (isTruncated) return "the file was cut off in this line";
  if (text === undefined) return "it is not valid UTF-8; save the file as UTF-8";
  if (text === "{" || text === "[") return "the JSON is indented, but each object must be on one line, as from jq -c";
  if (text.includes("}\r{")) return "lines end with CR alone; save the file with LF or CRLF";
  return `it is not valid JSON: ${error.message}`;
}
