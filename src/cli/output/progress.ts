/**
 * The progress reports of a long command.
 * @module
 */

import type { CommandContext } from "../command.ts";
import { PROGRESS_MS } from "../limits.ts";
import { durationText } from "./text.ts";

/** Reports what `describe` returns, and the time so far, until the result is disposed of. */
export function reportProgress({ clock, terminal, signal }: CommandContext, describe: () => string): Disposable {
  const startedAt = clock.now();
  const gapMs = terminal.isLive ? PROGRESS_MS.terminal : PROGRESS_MS.log;
  let timer = clock.schedule(gapMs, function report(): void {
    if (signal.aborted) return;
    terminal.progress(`${describe()}, ${durationText(clock.now() - startedAt)}`);
    timer = clock.schedule(gapMs, report);
  });
  return { [Symbol.dispose]: () => timer.cancel() };
}
