/**
 * Ties a write-ahead log to its file. SQLite applies whatever log it finds beside a file, so a backup that is copied
 * over a crashed store would be mixed with the store's last commits.
 *
 * Each transaction therefore writes a link into `shard.chain`: the random id of the transaction before it, and its own.
 * A log belongs to a file if one of its links has the file's latest id. The check reads the bytes of both, because
 * SQLite cannot open one without applying the other. See https://www.sqlite.org/fileformat2.html.
 * @module
 */

import type { OpenFile } from "./platform.ts";

/** The assignment that adds a link. */
export const NEXT_LINK = "chain = 'chain:' || substr(chain, -16) || hex(randomblob(8))";

/** The statement that adds a link. */
export const ADD_LINK = `update shard set ${NEXT_LINK}` as string;

/** The statement that makes a copy independent: no existing log belongs to it. */
export const NEW_CHAIN = "update shard set chain = 'chain:' || hex(randomblob(16))";

/** The id of a file that has no link yet. */
export const NO_ID = "0000000000000000";

/** The table `shard` is the first one, after the schema and the pointer map. It has one row. */
const SHARD_PAGE = 3;

const LOG_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;

/** Whether `log` has commits that do not continue `file`. */
export function isForeignLog(log: OpenFile, file: OpenFile): boolean {
  let latest: string | undefined;
  for (const page of shardPagesOf(log)) {
    latest ??= linkOf(file.read((SHARD_PAGE - 1) * page.byteLength, page.byteLength))[1];
    if (linkOf(page).includes(latest)) return false;
  }
  return latest !== undefined;
}

function linkOf(page: DataView | undefined): readonly [previous: string, own: string] {
  // Free space before the row may have an old copy of it.
  const row = page === undefined ? [] : new Uint8Array(page.buffer, page.byteOffset).subarray(page.getUint16(8));
  const [, previous = NO_ID, own = NO_ID] = /chain:(\w{16})(\w{16})/.exec(String.fromCharCode(...row)) ?? [];
  return [previous, own];
}

/** The versions of the shard's page in a log, up to the first frame that is stale or torn. */
function* shardPagesOf(log: OpenFile): Generator<DataView> {
  const header = log.read(0, LOG_HEADER_BYTES);
  if (header === undefined) return;
  const isLittleEndian = header.getUint32(0) % 2 === 0;
  let [first, second] = [0, 0];

  function addToChecksum(bytes: DataView, from: number, to: number): void {
    for (let at = from; at < to; at += 8) {
      first = (first + bytes.getUint32(at, isLittleEndian) + second) >>> 0;
      second = (second + bytes.getUint32(at + 4, isLittleEndian) + first) >>> 0;
    }
  }

  function isChecksumAt(bytes: DataView, at: number): boolean {
    return bytes.getUint32(at) === first && bytes.getUint32(at + 4) === second;
  }

  addToChecksum(header, 0, 24);
  if (!isChecksumAt(header, 24)) return;
  const frameBytes = FRAME_HEADER_BYTES + header.getUint32(8);
  for (let at = LOG_HEADER_BYTES;; at += frameBytes) {
    const frame = log.read(at, frameBytes);
    if (frame === undefined) return;
    addToChecksum(frame, 0, 8);
    addToChecksum(frame, FRAME_HEADER_BYTES, frameBytes);
    if (!isChecksumAt(frame, 16)) return;
    if (frame.getUint32(0) === SHARD_PAGE) yield new DataView(frame.buffer, FRAME_HEADER_BYTES);
  }
}
