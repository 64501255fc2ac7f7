import { deadline } from "@std/async";
import { TextLineStream } from "@std/streams";

/** What came of a command. */
export interface Result {
  readonly success: boolean;
  /** Whether it was ended because it took longer than {@linkcode STEP_LIMIT_MS}. */
  readonly timedOut: boolean;
  /** What it printed on both outputs, in the order of arrival. */
  readonly output: string;
}

/** The longest a step may take: beyond it, something hangs. On a busy machine the tests take over ten minutes. */
const STEP_LIMIT_MS = 1_800_000;

/** How long to wait for the rest of the output when the command is over but a child of its own keeps the pipe open. */
const DRAIN_LIMIT_MS = 2_000;

const ENVIRONMENT = {
  // Plain output and no prompts, so that a terminal and CI behave the same.
  NO_COLOR: "1",
  DENO_NO_PROMPT: "1",
  DENO_NO_UPDATE_CHECK: "1",
  // Many test files wait for other processes, so one more file than there are cores runs at a time.
  DENO_JOBS: String(navigator.hardwareConcurrency + 1),
  // In short programs on busy cores, the top optimizer and parallel collection cost more than they save.
  DENO_V8_FLAGS: "--no-opt,--single-threaded-gc",
};

/** Runs this very `deno` (there may be none on the PATH) and keeps what it prints. `onLine` sees each line. */
export async function runDeno(args: readonly string[], onLine: (line: string) => void): Promise<Result> {
  const command = new Deno.Command(Deno.execPath(), {
    args: [...args],
    env: ENVIRONMENT,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  });
  const child = command.spawn();
  let timedOut = false;
  const limit = setTimeout(() => {
    timedOut = true;
    child.kill("SIGKILL");
  }, STEP_LIMIT_MS);
  let output = "";
  const keep = (line: string): void => {
    output += `${line}\n`;
    onLine(line);
  };
  const stop = new AbortController();
  const outputs = [child.stdout, child.stderr].map((stream) => readLines(stream, keep, stop.signal));
  const { success } = await child.status;
  clearTimeout(limit);
  await deadline(Promise.all(outputs), DRAIN_LIMIT_MS).catch((reason) => stop.abort(reason));
  return { success, timedOut, output };
}

async function readLines(
  stream: ReadableStream<Uint8Array<ArrayBuffer>>,
  write: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const lines = stream.pipeThrough(new TextDecoderStream()).pipeThrough(new TextLineStream());
  // An abort only means that enough was read.
  await lines.pipeTo(new WritableStream({ write }), { signal }).catch((error) => {
    if (!signal.aborted) throw error;
  });
}
