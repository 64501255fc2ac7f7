/**
 * Ties a write-ahead log to its file. SQLite applies whatever log it finds beside a file, so a backup that is copied
 * over a crashed store would be mixed with the store's last commits.
 *
 * Each transaction therefore writes a link into `shard.chain`: the random id of the transaction before it, and its own.
 * A log belongs to a file if one of its links has the file's latest id. The check reads the bytes of both, because
 * SQLite cannot open one without applying the other. See https://www.sqlite.org/fileformat2.html.
 * @module
 */

import { HEADER_BYTES, headerOf, PAGE_BYTES_MAX } from "./header.ts";
import type { Readable } from "./platform.ts";

/** The SQL assignment that records the previous and a new transaction id, which tie the WAL to its database. */
export const NEXT_CHAIN_LINK = "chain = 'chain:' || substr(chain, -16) || hex(randomblob(8))";

/** The statement that appends a transaction id to the chain that ties the WAL to its database. */
export const ADD_CHAIN_LINK = `update shard set ${NEXT_CHAIN_LINK}` as string;

/** Starts a new chain of transaction ids in a copy of the database, so that no existing WAL matches the copy. */
export const NEW_CHAIN = "update shard set chain = 'chain:' || hex(randomblob(16))";

/** The transaction id assumed for a database that has not recorded one yet. */
export const NO_TRANSACTION_ID = "0000000000000000";

/**
 * The page number of the table `shard`, which has one row. It is the first table, so its page follows the schema's page
 * and, if the file has one, the pointer map.
 */
const [SHARD_PAGE, SHARD_PAGE_WITHOUT_MAP] = [3, 2] as const;

/** How many leading bytes of a database to read to include the `shard` table's page, at any page size. */
export const HEAD_BYTES: number = SHARD_PAGE * PAGE_BYTES_MAX;

const LOG_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;

/** Whether the WAL `log` belongs to a database other than the one whose first bytes are `head`. */
export function isForeignLog(log: Readable, head: Uint8Array): boolean {
  const header = head.length < HEADER_BYTES ? undefined : headerOf(new DataView(head.buffer, head.byteOffset));
  const shardPage = header?.hasMap === false ? SHARD_PAGE_WITHOUT_MAP : SHARD_PAGE;
  const [, latest] = linkOf(header && pageIn(head, shardPage, header.pageBytes));
  let hasLinks = false;
  for (const [number, page] of shardPageCandidatesIn(log)) {
    const link = linkOf(page);
    // Skip the other candidate page, unless it has transaction ids: the WAL may come from a database that keeps its
    // `shard` row there.
    if (number !== shardPage && link[1] === NO_TRANSACTION_ID) continue;
    // A `VACUUM INTO` copy has the same transaction id but different pages. It is recognized by not being in WAL mode.
    if (link.includes(latest) && header?.usesLog !== false) return false;
    hasLinks = true;
  }
  return hasLinks;
}

function pageIn(head: Uint8Array, number: number, pageBytes: number): DataView | undefined {
  const end = number * pageBytes;
  return pageBytes === 0 || end > head.length ? undefined : new DataView(head.slice(end - pageBytes, end).buffer);
}

function linkOf(page: DataView | undefined): readonly [previous: string, own: string] {
  // Search from the row's offset, because the free space before it may contain a stale copy of the row.
  const row = page === undefined ? [] : new Uint8Array(page.buffer, page.byteOffset).subarray(page.getUint16(8));
  const [, previous = NO_TRANSACTION_ID, own = NO_TRANSACTION_ID] =
    /chain:(\w{16})(\w{16})/.exec(String.fromCharCode(...row)) ?? [];
  return [previous, own];
}

/** Yields the WAL pages that may hold the `shard` row, up to the first stale or torn frame. */
function* shardPageCandidatesIn(log: Readable): Generator<readonly [number: number, page: DataView]> {
  const header = log.read(0, LOG_HEADER_BYTES);
  if (header === undefined) return;
  const isLittleEndian = header.getUint32(0) % 2 === 0;
  let first = 0;
  let second = 0;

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
    const number = frame.getUint32(0);
    if (number === SHARD_PAGE || number === SHARD_PAGE_WITHOUT_MAP) {
      yield [number, new DataView(frame.buffer, FRAME_HEADER_BYTES)];
    }
  }
}
