/**
 * The errors that decide whether the command line continues, and with which code it exits.
 * @module
 */

/** The arguments are wrong, and nothing was done. The exit code is 2. */
export class UsageError extends Error {
  override readonly name: string = "UsageError";
}

/** The service cannot be reached now, but may come back. */
export class UnavailableError extends Error {
  override readonly name: string = "UnavailableError";
}

/** The process was told to stop. It exits as a shell reports that signal: with 128 plus its number. */
export class Interruption extends Error {
  override readonly name: string = "Interruption";
  readonly exitCode: number;

  constructor(signal: "SIGHUP" | "SIGINT" | "SIGPIPE" | "SIGTERM") {
    super(`Interrupted by ${signal}`);
    this.exitCode = 128 + { SIGHUP: 1, SIGINT: 2, SIGPIPE: 13, SIGTERM: 15 }[signal];
  }
}

/** The code of a system error, such as `"ENOENT"`. */
export function codeOf(error: unknown): unknown {
  return (error as { readonly code?: unknown } | undefined)?.code;
}

/** A kind and a key, as errors and reports name them. */
export function nameOf(kind: string, key: string): string {
  return JSON.stringify(`${kind}/${key}`);
}

/** The error for a key that has no workflow. */
export function noWorkflow({ kind, key }: { readonly kind: string; readonly key: string }): Error {
  return new Error(`There is no workflow ${nameOf(kind, key)}: it has not been started, or was deleted`);
}
