/**
 * The file of a backup. It is written under a temporary name, and renamed once it is complete and on the disk.
 * @module
 */

import fs from "node:fs";
import { dirname } from "node:path";
import { pipeline } from "node:stream/promises";
import { constants, createGzip, gunzipSync } from "node:zlib";
import { pathOf } from "../../store/sqlite/path.ts";
import { newClaimId } from "../../keyed/claim_id.ts";
import { asUsage } from "../arguments.ts";
import { publishFile, withFile } from "../publish_file.ts";

/** How every export begins. */
const SIGNATURE = '{"format":"cinema-durable"';

/** Enough of a compressed file to find the signature. */
const HEAD_BYTES = 4_096;

/** Disposing of it removes the temporary file. */
export class BackupFile implements Disposable {
  readonly #path: string;
  readonly #partial: string;
  readonly #mayReplace: boolean;

  /** Refuses a name that is taken, before any work is done. */
  constructor(path: string, mayReplace: boolean) {
    this.#path = asUsage(() => pathOf(path));
    this.#partial = `${this.#path}.${newClaimId().slice(0, 8)}.partial`;
    this.#mayReplace = mayReplace;
    const folder = dirname(this.#path);
    if (!fs.statSync(folder, { throwIfNoEntry: false })?.isDirectory()) {
      throw this.#refusal(`there is no folder ${JSON.stringify(folder)}`);
    }
    this.#checkName();
  }

  /** Writes the file, and resolves with its size. Only its owner can read it, because it has all the data. */
  async write(chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<number> {
    const file = this.#create();
    await (this.#path.endsWith(".gz") ? pipeline(chunks, createGzip(), file) : pipeline(chunks, file));
    return this.#publish(signal);
  }

  [Symbol.dispose](): void {
    fs.rmSync(this.#partial, { force: true });
  }

  #create(): fs.WriteStream {
    return fs.createWriteStream(this.#partial, { fd: fs.openSync(this.#partial, "wx", 0o600) });
  }

  #publish(signal: AbortSignal): number {
    signal.throwIfAborted();
    const { size } = fs.statSync(this.#partial);
    publishFile(this.#partial, this.#path, () => this.#checkName());
    return size;
  }

  #checkName(): void {
    const found = fs.lstatSync(this.#path, { throwIfNoEntry: false });
    if (found === undefined) return;
    if (!found.isFile()) throw this.#refusal("it is a folder, a link or a device. Name a file");
    if (!this.#mayReplace) throw this.#refusal("it exists. Choose another name, or add --force to replace it");
    if (found.size > 0 && !isBackup(this.#path)) {
      throw this.#refusal("it is not a backup, and --force replaces nothing else. Choose another name");
    }
  }

  #refusal(why: string): Error {
    return new Error(`Cannot write ${JSON.stringify(this.#path)}: ${why}`);
  }
}

function isBackup(path: string): boolean {
  const buffer = new Uint8Array(HEAD_BYTES);
  const head = buffer.subarray(0, withFile(path, "r", (fd) => fs.readSync(fd, buffer)));
  const isSigned = (bytes: Uint8Array) => new TextDecoder().decode(bytes).startsWith(SIGNATURE);
  try {
    return isSigned(head) || isSigned(gunzipSync(head, { finishFlush: constants.Z_SYNC_FLUSH }));
  } catch {
    return false;
  }
}
