/**
 * Parses and validates the lines of an export. `sqlite/worker/transfer.ts` describes the format.
 * @module
 */

/**
 * A parsed line for the staging table. `part` is `state`, `snapshot`, `answered`, `timer`, `event`, `tell` or
 * `projection`. `n` numbers the events, or the tells.
 */
export type IncomingRow = readonly [
  line: number,
  part: string,
  stream: string,
  name: string,
  seq: number,
  version: number | null,
  at: number | null,
  until: number | null,
  text: string | null,
  more: string | null,
  n: number | null,
];

/** Reads bytes as lines. */
export interface LineReader {
  /** How many lines there were so far. */
  readonly lines: number;
  /** How many events there were so far. */
  readonly events: number;
  /** Parses the next bytes. Throws on an invalid line. */
  take(bytes: Uint8Array): void;
  /** Throws if the export is incomplete. */
  end(): void;
  /** Creates the error for a line, by default the latest. */
  wrong(why: string, line?: number, name?: string): Error;
}

/**
 * Creates a reader that passes each line to `put`.
 */
export function newLineReader(put: (row: IncomingRow) => void): LineReader {
  /** Enough for the largest state, whatever its characters take in UTF-8. */
  const LINE_BYTES_MAX = 67_108_864;
  /** Copies of three constants in `limits.ts`. */
  const KIND_LENGTH_MAX = 100;
  const KEY_LENGTH_MAX = 1_000;
  const VALUE_LENGTH_MAX = 16_777_216;
  /** For names derived from a message type or a key. */
  const NAME_LENGTH_MAX = 10_000;

  type Fields = Record<string, unknown>;
  const decoder = new TextDecoder("utf-8", { fatal: true });
  let lines = 0;
  let events = 0;
  let tells = 0;
  let isOver = false;
  let rest: Uint8Array[] = [];
  let restBytes = 0;

  function wrong(why: string, line = lines, name = "Invalid"): Error {
    return Object.assign(new Error(`Line ${line}: ${why}`), { name });
  }

  function textIn(fields: Fields, name: string, lengthMax: number): string {
    const text = fields[name];
    if (typeof text !== "string" || text.length > lengthMax || text.includes("\0") || !text.isWellFormed()) {
      throw wrong(`"${name}" must be a text of at most ${lengthMax} whole characters, without \\0`);
    }
    return text;
  }

  function wholeIn(fields: Fields, name: string): number {
    const value = fields[name];
    if (Number.isSafeInteger(value)) return value as number;
    throw wrong(`"${name}" must be a whole number`);
  }

  function countIn(fields: Fields, name: string): number {
    const value = wholeIn(fields, name);
    if (value >= 0) return value;
    throw wrong(`"${name}" must not be negative`);
  }

  function jsonIn(fields: Fields, name: string): string {
    const value = fields[name];
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      throw wrong(`"${name}" must be an object`);
    }
    const text = JSON.stringify(value);
    if (text.length <= VALUE_LENGTH_MAX) return text;
    throw wrong(`"${name}" has ${text.length} characters: the limit is ${VALUE_LENGTH_MAX}`);
  }

  function messageIn(fields: Fields, name: string): string {
    const text = jsonIn(fields, name);
    textIn(fields[name] as Fields, "type", NAME_LENGTH_MAX);
    return text;
  }

  function takeFields(fields: Fields): void {
    if (isOver) throw wrong('there is something after the line {"end":true}');
    if (lines === 1) {
      if (fields["format"] !== "cinema-durable") throw wrong("it is not the beginning of an exported store");
      if (fields["version"] === 1) return;
      throw wrong(`the format has version ${String(fields["version"])}, and this version of Cinema knows 1`);
    }
    if (fields["end"] === true) {
      isOver = true;
      return;
    }
    if ("projection" in fields) {
      const name = textIn(fields, "projection", KEY_LENGTH_MAX);
      return put([lines, "projection", "", name, 0, null, null, null, null, null, events]);
    }
    const kind = textIn(fields, "kind", KIND_LENGTH_MAX);
    if (kind === "" || kind.includes("/")) throw wrong('"kind" must have at least one character, and no "/"');
    const stream = `${kind}/${textIn(fields, "key", KEY_LENGTH_MAX)}`;
    for (const part of ["state", "snapshot"]) {
      if (!(part in fields)) continue;
      const text = part === "state" && fields[part] === null ? "" : jsonIn(fields, part);
      const missing = fields["missing"] === undefined ? "" : JSON.stringify(fields["missing"]);
      const [seq, version] = [countIn(fields, "seq"), countIn(fields, "version")];
      return put([lines, part, stream, "", seq, version, null, null, text, missing, null]);
    }
    if ("answered" in fields) {
      const [id, content] = [textIn(fields, "answered", NAME_LENGTH_MAX), textIn(fields, "content", NAME_LENGTH_MAX)];
      const [at, until] = [wholeIn(fields, "at"), wholeIn(fields, "until")];
      return put([lines, "answered", stream, id, 0, null, at, until, jsonIn(fields, "answer"), content, null]);
    }
    if ("timer" in fields) {
      const name = textIn(fields, "timer", NAME_LENGTH_MAX);
      // A delay such as `Number.MAX_SAFE_INTEGER` stands for "never", and gives a time beyond the safe integers.
      const isFar = typeof fields["dueAt"] === "number" && fields["dueAt"] > Number.MAX_SAFE_INTEGER;
      const dueAt = isFar ? Number.MAX_SAFE_INTEGER : wholeIn(fields, "dueAt");
      return put([lines, "timer", stream, name, 0, null, dueAt, null, messageIn(fields, "message"), null, null]);
    }
    if ("event" in fields) {
      const name = textIn(fields, "event", NAME_LENGTH_MAX);
      const [seq, at, version] = [countIn(fields, "seq"), wholeIn(fields, "at"), countIn(fields, "version")];
      return put([lines, "event", stream, "", seq, version, at, null, jsonIn(fields, "data"), name, events++]);
    }
    if ("tell" in fields) {
      return put([lines, "tell", stream, "", tells, null, null, null, messageIn(fields, "tell"), null, tells++]);
    }
    throw wrong("nothing is known of a line with these fields");
  }

  function takeLine(bytes: Uint8Array): void {
    lines++;
    let fields: unknown;
    try {
      const text = decoder.decode(bytes);
      // Editors may add empty lines.
      if (text.trim() === "") return void lines--;
      fields = JSON.parse(text);
    } catch (error) {
      throw wrong(`it is no JSON: ${(error as Error).message}`);
    }
    if (typeof fields !== "object" || fields === null || Array.isArray(fields)) throw wrong("it must be an object");
    takeFields(fields as Fields);
  }

  function takeBytes(bytes: Uint8Array): void {
    let from = 0;
    for (let end = bytes.indexOf(10); end !== -1; end = bytes.indexOf(10, from)) {
      const line = bytes.subarray(from, end);
      if (restBytes > 0) takeRest(line);
      else takeLine(line);
      from = end + 1;
    }
    if (from === bytes.length) return;
    rest.push(bytes.subarray(from));
    restBytes += bytes.length - from;
    if (restBytes <= LINE_BYTES_MAX) return;
    throw wrong(`it is longer than ${LINE_BYTES_MAX} bytes`, lines + 1);
  }

  function takeRest(last: Uint8Array): void {
    const bytes = new Uint8Array(restBytes + last.length);
    let at = 0;
    for (const part of [...rest, last]) {
      bytes.set(part, at);
      at += part.length;
    }
    rest = [];
    restBytes = 0;
    takeLine(bytes);
  }

  return {
    get lines() {
      return lines;
    },
    get events() {
      return events;
    },
    take: takeBytes,
    end() {
      if (restBytes > 0) takeRest(new Uint8Array());
      if (!isOver) throw wrong('the file was cut off: {"end":true} must come after it');
    },
    wrong,
  };
}
