/**
 * The command line of the chat server.
 * @module
 */

import { parseArgs } from "node:util";
import { parsePort } from "../support/parse_port.ts";

/** The help text. */
export const USAGE = `Usage: deno run --allow-net examples/chat/main.ts [options]

  --hostname <name>  Where to listen (default: 127.0.0.1, which is reached from this computer only)
  --port <number>    The port, 0 for any that is free (default: 8080)
  --help             Shows this`;

/** The parsed arguments. */
export type Command =
  | { readonly kind: "listen"; readonly hostname: string; readonly port: number }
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
  const { values: { hostname, port, help } } = parseArgs({
    args: [...args],
    options: {
      hostname: { type: "string", default: "127.0.0.1" },
      port: { type: "string", default: "8080" },
      help: { type: "boolean", short: "h" },
    },
  });
  if (help) return { kind: "help" };
  if (hostname === "") throw new TypeError("Missing value of --hostname");
  return { kind: "listen", hostname, port: parsePort(port) };
}
