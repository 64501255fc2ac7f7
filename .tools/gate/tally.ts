/** How many checks passed and failed. */
export interface Tally {
  readonly passed: number;
  readonly failed: number;
}

/** The end of a test, or of a step of one. */
export interface TestResult {
  readonly outcome: string;
  readonly isStep: boolean;
}

/** The result that a line of `deno test` reports, if any. An uncaught error counts as a failed test. */
export function resultOf(line: string): TestResult | undefined {
  const [, name, outcome] = /^(.+) \.\.\. (ok|FAILED|ignored) \(.*\)$/.exec(line) ??
    /^(Uncaught error from .+) (FAILED)$/.exec(line) ?? [];
  if (name === undefined || outcome === undefined) return undefined;
  return { outcome, isStep: name.startsWith(" ") || name.includes(" ... ") };
}

/**
 * What a failed command printed, without the output of tests that have ended: the errors that `deno test` lists at its
 * end, or else everything after the last result.
 */
export function failureReport(output: string): string {
  const errors = /^ ERRORS \n([^]*)^ FAILURES $/m.exec(output)?.[1];
  if (errors !== undefined) return errors;
  const lines = output.split("\n");
  return lines.slice(lines.findLastIndex((line) => resultOf(line) !== undefined) + 1).join("\n");
}

/** The lines of `output` that show that a test or a benchmark was skipped for lack of a permission. */
export function permissionSkips(output: string): string[] {
  return output.match(/^(?:Skipped for lack of permissions: .*|.* \(needs --allow-.*\) \.\.\. ignored)/gm) ?? [];
}

/** The failed tests with their places, from the output of `deno test`. If it was cut short, those that were running. */
export function failedTests(output: string): string[] {
  const listed = [...output.matchAll(/^ FAILURES \n([^]*?)^FAILED \| /gm)].at(-1)?.[1];
  if (listed !== undefined) return listed.split("\n").filter((line) => line !== "");
  const ended = Array.from(output.matchAll(/^(.+) \.\.\. FAILED \(/gm), ([, name]) => name!);
  const slow = Array.from(
    output.matchAll(/(?:^|\.\.\.)'(.+)' has been running for over/gm),
    ([, name]) => `${name} (slow, or hangs)`,
  );
  return [...new Set([...ended, ...slow])];
}

/** Reads from the output of `deno test` how many tests passed and failed; all zero when it never got to the end. */
export function countTests(output: string): Tally {
  // `ok | 12 passed (3 steps) | 0 failed (2s)`; the last such line counts, since tests may print one too.
  const summary = /^(?:ok|FAILED) \| (\d+) passed(?: \([^)]*\))? \| (\d+) failed/gm;
  const last = [...output.matchAll(summary)].at(-1);
  return { passed: Number(last?.[1] ?? 0), failed: Number(last?.[2] ?? 0) };
}
