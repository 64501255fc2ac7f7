/**
 * All output of the command line passes through here. Each line is made printable, and secrets are masked in the
 * standard error.
 * @module
 */

import stringWidth from "string-width";
import { ignore } from "../../../src/base/waiting/ignore.ts";
import { UsageError } from "../errors.ts";
import { clip, printable } from "./text.ts";

/** The standard output or the standard error. */
export interface Outlet {
  /** The width of the terminal; undefined for a pipe or a file. */
  readonly columns: number | undefined;
  /** Resolves once the data has been written. */
  write(data: string | Uint8Array): Promise<void>;
}

/** Results go to the standard output; errors, hints and progress go to the standard error. */
export class Terminal {
  readonly #stdout: Outlet;
  readonly #stderr: Outlet;
  readonly #censor: (text: string) => string;
  /** The width of the progress report that the cursor is on. */
  #progressWidth = 0;
  #lastNote: Promise<void> = Promise.resolve();

  constructor(stdout: Outlet, stderr: Outlet, censor: (text: string) => string) {
    this.#stdout = stdout;
    this.#stderr = stderr;
    this.#censor = censor;
  }

  /** The width for results; undefined if they go to a pipe or a file. */
  get columns(): number | undefined {
    return this.#stdout.columns;
  }

  /** Whether a progress report replaces the one before it. */
  get isLive(): boolean {
    return this.#stderr.columns !== undefined;
  }

  /** Prints lines of results. */
  async print(lines: readonly string[]): Promise<void> {
    if (this.#progressWidth > 0) this.#writeNote("");
    await this.flush();
    if (lines.length > 0) await this.#stdout.write(lines.map((line) => `${printable(line)}\n`).join(""));
  }

  /** Prints one line of JSON for each object. */
  printJson(objects: readonly object[]): Promise<void> {
    return this.print(objects.map((object) => JSON.stringify(object)));
  }

  /** The standard output for bytes that cannot be made printable. */
  raw(): Outlet {
    if (this.columns === undefined) return this.#stdout;
    throw new UsageError("Cannot write a backup to a terminal: name a file, or redirect the output");
  }

  /** Prints an error or a hint. */
  note(line: string): void {
    this.#writeNote(`${printable(this.#censor(line))}\n`);
  }

  /** Prints a question, and leaves the cursor after it. */
  prompt(question: string): void {
    this.#writeNote(`${printable(question)} `);
  }

  /** Reports progress. */
  progress(text: string): void {
    const { columns } = this.#stderr;
    if (columns === undefined) return this.note(text);
    const line = clip(printable(this.#censor(text)), columns - 1);
    this.#writeNote(line);
    this.#progressWidth = stringWidth(line);
  }

  /** Resolves once all notes were written. */
  flush(): Promise<void> {
    return this.#lastNote;
  }

  #writeNote(text: string): void {
    const erasure = this.#progressWidth > 0 ? `\r${" ".repeat(this.#progressWidth)}\r` : "";
    this.#progressWidth = 0;
    this.#lastNote = this.#stderr.write(erasure + text).catch(ignore("There is nowhere left to report it"));
  }
}
