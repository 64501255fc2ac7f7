/**
 * Tells the page what the program prints, and how it fails. Import this module first, so that it also reports an error
 * while the library loads.
 *
 * @module
 */

import { formatLine } from "./format.ts";

/** What the Worker tells the page: a line of output, or how the program has ended. */
export interface RunnerMessage {
  readonly kind: "output" | "error" | "end";
  readonly text: string;
}

/** The name by which stack traces refer to the reader's program. */
export const PROGRAM_FILE = "program.ts";

/** A line of a stack trace that points into the program. It captures the line's number. */
const PROGRAM_FRAME = /\n.*[ (@]program\.ts:(\d+):\d+\)?$/gm;

const LINES_MAX = 500;
const CHARS_MAX = 50_000;
const CAUSES_MAX = 5;

let program: readonly string[] = [];
let failedStatus = "Failed.";
let lines = 0;
let chars = 0;
let hasEnded = false;

/** Remembers the program, to quote the line of an error. If it fails, `advice` is shown as its status. */
export function setProgram(source: string, advice: string | undefined): void {
  failedStatus = advice ?? failedStatus;
  program = source.split("\n");
}

/** Sends a message, unless the program has ended. */
export function post(message: RunnerMessage): void {
  if (!hasEnded) postMessage(message);
  hasEnded ||= message.kind === "end";
}

/** Quotes a line, because the page's code blocks have no line numbers. */
function quote(line: number | undefined): string {
  const text = line === undefined ? undefined : program[line - 1];
  return text === undefined ? "" : `\n    at line ${line}: ${text.trim()}`;
}

/** The program's line that is nearest to where `error` was created. Sucrase gives a syntax error a `loc`. */
function lineOf(error: Error & { loc?: { line: number } }): number | undefined {
  const [frame] = `\n${error.stack}`.matchAll(PROGRAM_FRAME);
  return frame === undefined ? error.loc?.line : Number(frame[1]);
}

/** The library logs a failure with its stack trace, whose frames in the minified bundle tell a reader nothing. */
function withQuotedFrames(text: string): string {
  const kept = text.split("\n").filter((line) => !line.includes(`${location.href}:`));
  return kept.join("\n").replace(PROGRAM_FRAME, (_, line) => quote(Number(line)));
}

/** What follows the text of an error: its line, and its causes with theirs. */
function originOf(value: unknown, depth = 0): string {
  if (!(value instanceof Error)) return "";
  const { cause } = value;
  const hasCause = cause !== undefined && depth < CAUSES_MAX;
  return quote(lineOf(value)) + (hasCause ? `\nCaused by: ${formatLine([cause])}${originOf(cause, depth + 1)}` : "");
}

/** The limits apply here, because a flood of messages would freeze the page before it could stop the Worker. */
export function print(kind: "output" | "error", start: string, values: readonly unknown[]): void {
  const text = (kind === "error" ? withQuotedFrames(start) : start) + values.map((value) => originOf(value)).join("");
  post({ kind, text: text.slice(0, CHARS_MAX - chars) });
  lines += text.split("\n").length;
  chars += text.length;
  if (lines >= LINES_MAX || chars >= CHARS_MAX) post({ kind: "end", text: "Stopped: too much output." });
}

/** Ends the program with an uncaught error. */
export function fail(error: unknown): void {
  print("error", formatLine(["Uncaught", error]), [error]);
  post({ kind: "end", text: failedStatus });
}

// The library has listeners too, which pass the errors of actors to their supervisors. So wait for those listeners.
addEventListener("unhandledrejection", (event) => setTimeout(() => event.defaultPrevented || fail(event.reason)));
addEventListener("error", (event) => setTimeout(() => event.defaultPrevented || fail(event.error)));
