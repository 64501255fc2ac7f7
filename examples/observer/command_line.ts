/**
 * The command line of the observer's example.
 * @module
 */

import { parseArgs } from "node:util";
import { parsePort } from "../support/parse_port.ts";

/** The help text. */
export const USAGE = `Usage: deno run --allow-net examples/observer/main.ts [options]

  --port <number>  The port of the page, 0 for any that is free (default: 8000)
  --cut <seconds>  After so long node-3 is cut off: it becomes suspect, and then down; 20 seconds later it is back
  --empty          A system without actors, in no cluster
  --help           Shows this`;

/** The parsed arguments. */
export type Command =
  | { readonly kind: "run"; readonly port: number; readonly cutAfterMs: number | undefined; readonly isEmpty: boolean }
  | { readonly kind: "help" }
  | { readonly kind: "wrong"; readonly problem: string };

/** Reads the arguments. */
export function readCommandLine(args: readonly string[]): Command {
  try {
    return parse(args);
  } catch (error) {
    return { kind: "wrong", problem: (error as Error).message };
  }
}

function parse(args: readonly string[]): Command {
  const { values: { port, cut, empty, help } } = parseArgs({
    args: [...args],
    options: {
      port: { type: "string", default: "8000" },
      cut: { type: "string" },
      empty: { type: "boolean", default: false },
      help: { type: "boolean", short: "h" },
    },
  });
  if (help) return { kind: "help" };
  if (cut !== undefined && !/^\d{1,5}$/.test(cut)) throw new RangeError(`Not a number of seconds: ${cut}`);
  const cutAfterMs = cut === undefined ? undefined : Number(cut) * 1_000;
  return { kind: "run", port: parsePort(port), cutAfterMs, isEmpty: empty };
}
