/**
 * What a command declares, and what it is given.
 * @module
 */

import type { Clock } from "../../src/base/clock.ts";
import type { Arguments } from "./arguments.ts";
import type { Terminal } from "./output/terminal.ts";
import type { CliTarget } from "./targets/target.ts";

/** An option, as the parser and the help need it. */
export interface Option {
  /** The placeholder for its value in the help; undefined for a switch. */
  readonly value?: string;
  readonly isRepeatable?: boolean;
  readonly help: string;
}

/** A command of the command line. */
export interface Command {
  readonly name: string;
  /** Its operands, as the help shows them: `<required>` or `[optional]`. */
  readonly operands: readonly string[];
  readonly summary: string;
  /** What the help says after the summary. */
  readonly details: string;
  readonly options: Readonly<Record<string, Option>>;
  /** What follows `cinema` and the name. */
  readonly examples: readonly string[];
  /** Runs the command, and throws if it fails. It must check its arguments before it connects. */
  run(args: Arguments, context: CommandContext): Promise<void>;
}

/** The context of a running command. */
export interface CommandContext {
  readonly terminal: Terminal;
  readonly clock: Clock;
  /** Aborted by a signal or by `--timeout`. The process then ends without waiting for the command. */
  readonly signal: AbortSignal;
  /** What is closed or removed at the end, however the command ends. */
  readonly cleanUp: AsyncDisposableStack;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly stdin: () => AsyncIterable<Uint8Array>;
  /** Whether the standard input is a terminal, so that a person can answer a question. */
  readonly isInteractive: boolean;
  /** Opens what `--db` or `--service` names. With `"change"`, a SQLite file is refused before it is opened. */
  connect(purpose?: "change"): Promise<CliTarget>;
  /** Sets what the user must know if the command is interrupted from now on. */
  ifInterrupted(advice: string): void;
}
