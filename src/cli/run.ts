/**
 * One run of the command line: finds the command, runs it, reports its error, and cleans up.
 * @module
 */

import type { Clock } from "../../src/base/clock.ts";
import { waitAtMost } from "../../src/base/waiting/delay.ts";
import { textOf } from "../../src/base/data/error_text.ts";
import { Arguments, suggestion } from "./arguments.ts";
import type { Command } from "./command.ts";
import { BACKUP } from "./commands/backup.ts";
import { SEND, START } from "./commands/changes.ts";
import { LIST } from "./commands/list.ts";
import { LIMIT_QUEUE, PAUSE_QUEUE, RESUME_QUEUE } from "./commands/queue_changes.ts";
import { QUEUES } from "./commands/queues.ts";
import { REPAIRS } from "./commands/repairs.ts";
import { RESTORE } from "./commands/restore.ts";
import { SCHEDULE_CHANGES, SCHEDULES } from "./commands/schedules.ts";
import { SHOW } from "./commands/show.ts";
import { Interruption, UsageError } from "./errors.ts";
import { helpOf, overview } from "./help.ts";
import { CLOSE_MS } from "./limits.ts";
import { type Outlet, Terminal } from "./output/terminal.ts";
import { censorOf } from "./secrets.ts";
import { connect } from "./targets/connect.ts";
import { VERSION } from "./version.ts";

/** All commands, in the order of the help. */
export const COMMANDS: readonly Command[] = [
  LIST,
  SHOW,
  START,
  SEND,
  ...REPAIRS,
  QUEUES,
  PAUSE_QUEUE,
  RESUME_QUEUE,
  LIMIT_QUEUE,
  SCHEDULES,
  ...SCHEDULE_CHANGES,
  BACKUP,
  RESTORE,
];

/** What a run needs of its process. */
export interface CliHost {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly stdin: () => AsyncIterable<Uint8Array>;
  /** Whether the standard input is a terminal. */
  readonly isInteractive?: boolean;
  readonly stdout: Outlet;
  readonly stderr: Outlet;
  /** Aborted with an {@linkcode Interruption}. */
  readonly signal: AbortSignal;
  readonly clock: Clock;
  /** Passes the warnings of the library to `warn`, because they can contain names from the database. */
  readonly onWarning?: (warn: (text: unknown) => void) => void;
}

/** Runs a command, and resolves with the exit code. Never rejects. */
export async function run(argv: readonly string[], host: CliHost): Promise<number> {
  const terminal = new Terminal(host.stdout, host.stderr, censorOf(argv, host.env));
  host.onWarning?.((text) => terminal.note(`cinema: ${textOf(text)}`));
  let command: Command | undefined;
  try {
    const args = new Arguments(argv, COMMANDS);
    if (args.has("version") && args.command === undefined) {
      await terminal.print([VERSION]);
      return 0;
    }
    const name = args.command === "help" ? args.operands[0] : args.command;
    command = name === undefined ? undefined : commandNamed(name);
    const width = Math.min(terminal.columns ?? 80, 100);
    if (args.has("help") || args.command === "help" || argv.length === 0) {
      await terminal.print(command === undefined ? overview(COMMANDS, width) : helpOf(command, width));
      return argv.length === 0 ? 2 : 0;
    }
    if (command === undefined) throw new UsageError(`The command is missing: use ${NAMES.join(", ")}`);
    args.check(command);
    await runCommand(command, args, terminal, host);
    return 0;
  } catch (error) {
    if (error instanceof Interruption) return error.exitCode;
    terminal.note(`cinema: ${textOf(error)}`);
    if (!(error instanceof UsageError)) return 1;
    terminal.note(`Run "cinema ${command === undefined ? "" : `${command.name} `}--help" for usage.`);
    return 2;
  } finally {
    await terminal.flush();
  }
}

const NAMES = COMMANDS.map(({ name }) => name);

function commandNamed(name: string): Command {
  const command = COMMANDS.find((command) => command.name === name);
  if (command !== undefined) return command;
  const advice = suggestion(name, NAMES) || `: use ${NAMES.join(", ")}`;
  throw new UsageError(`There is no command ${JSON.stringify(name)}${advice}`);
}

async function runCommand(command: Command, args: Arguments, terminal: Terminal, host: CliHost): Promise<void> {
  const { clock, stdin, env, isInteractive = false } = host;
  const timeoutMs = args.duration("timeout");
  const over = new AbortController();
  const signal = AbortSignal.any([host.signal, over.signal]);
  const timer = timeoutMs === undefined ? undefined : clock.schedule(timeoutMs, () => {
    over.abort(new Error(`Timed out after ${args.text("timeout")}`));
  });
  const aborted = new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  const cleanUp = new AsyncDisposableStack();
  let advice: string | undefined;
  try {
    await Promise.race([
      aborted,
      command.run(args, {
        ...{ terminal, clock, signal, cleanUp, env, stdin, isInteractive },
        connect: (purpose) => connect(args, { env, clock, signal, cleanUp }, purpose),
        ifInterrupted: (text) => advice = text,
      }),
    ]);
  } catch (error) {
    if (!signal.aborted) throw error;
    if (advice === undefined) throw signal.reason;
    const message = `${textOf(signal.reason)}. ${advice}`;
    if (!(signal.reason instanceof Interruption)) throw new Error(message);
    terminal.note(`cinema: ${message}`);
    throw signal.reason;
  } finally {
    timer?.cancel();
    const wasAborted = signal.aborted;
    // This ends the requests and streams that a failed command has left open.
    over.abort(new Error("The command has ended"));
    const closed = cleanUp.disposeAsync().catch((error) => terminal.note(`cinema: ${textOf(error)}`));
    await (wasAborted ? waitAtMost(clock, CLOSE_MS, closed) : closed);
  }
}
