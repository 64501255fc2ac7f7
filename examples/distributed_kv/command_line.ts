/**
 * The command line of a node.
 *
 * @module
 */

import { parseArgs } from "node:util";
import { parsePort } from "../support/parse_port.ts";

/** The help text. */
export const USAGE = `Usage: deno run --allow-net examples/distributed_kv/main.ts <id> [<seed> ...] [options]

  <id>               The name of this node, such as node-1
  <seed>             The address of a running node, such as 127.0.0.1:7001; the first node needs none

  --database <url>   Keeps the values in PostgreSQL, such as postgres://me:secret@localhost/kv (default: in memory)
                     For this, also give Deno --allow-sys
  --port <number>    The port to listen on, 0 for any free one (default: 7000 plus the number at the end of the id)
  --hostname <name>  The host to listen on (default: 127.0.0.1, reachable from this computer only)
  --key <secret>     The secret that all nodes share, at least 32 characters; required for other hosts
  --help             Shows this`;

/** The parsed arguments. */
export type CommandLine =
  | {
    readonly kind: "run";
    readonly id: string;
    readonly seeds: readonly string[];
    readonly hostname: string;
    readonly port: number;
    readonly key: string | undefined;
    readonly database: string | undefined;
  }
  | { readonly kind: "help" }
  | { readonly kind: "wrong"; readonly problem: string };

/** Reads the arguments. */
export function readCommandLine(args: readonly string[]): CommandLine {
  try {
    return parse(args);
  } catch (error) {
    return { kind: "wrong", problem: (error as Error).message };
  }
}

function parse(args: readonly string[]): CommandLine {
  const { values, positionals: [id, ...seeds] } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      database: { type: "string" },
      port: { type: "string" },
      hostname: { type: "string", default: "127.0.0.1" },
      key: { type: "string" },
      help: { type: "boolean", short: "h" },
    },
  });
  const { database, hostname, key } = values;
  if (values.help) return { kind: "help" };
  if (id === undefined) throw new TypeError("Missing the name of this node");
  const seed = seeds.find((text) => !/^.+:\d{1,5}$/.test(text) || Number(text.split(":").at(-1)) > 65_535);
  if (seed !== undefined) throw new TypeError(`Not an address: ${seed}. It must be like 127.0.0.1:7001`);
  if (/^[0.:]+$/.test(hostname)) {
    throw new TypeError(`Other nodes cannot connect to ${hostname}: give the address of this computer`);
  }
  if (key !== undefined && key.length < 32) {
    throw new RangeError("The key is too short: it must have at least 32 characters");
  }
  if (database !== undefined && !/^postgres(ql)?:\/\//.test(database)) {
    throw new TypeError("Not a database: it must be like postgres://me:secret@localhost/kv");
  }
  const port = values.port === undefined ? defaultPort(id) : parsePort(values.port);
  return { kind: "run", id, seeds, hostname, port, key, database };
}

function defaultPort(id: string): number {
  const number = /\d{1,3}$/.exec(id);
  if (number === null) throw new TypeError(`Missing --port: the id "${id}" does not end with a number`);
  return 7_000 + Number(number[0]);
}
