/**
 * The command line of the comparison.
 *
 * @module
 */

import { type System, SYSTEMS } from "./systems.ts";

const PARTS = ["changes", "rooms", "workflows", "restart", "memory"] as const;

/** What to measure. */
export interface Options {
  readonly systems: readonly System[];
  readonly parts: readonly typeof PARTS[number][];
  /** Undefined for three, or as many of them as fit into five minutes. */
  readonly rounds: number | undefined;
}

/** Reads the arguments. Where they name no system or no part, all are meant. */
export function optionsOf(args: readonly string[]): Options {
  const names = (id: string, arg: string) => id === arg || id.split("-").includes(arg);
  let rounds: number | undefined;
  for (const arg of args) {
    const ids = [...PARTS, ...SYSTEMS.map(({ id }) => id)];
    if (/^--rounds=[1-9]\d*$/.test(arg)) rounds = Number(arg.split("=")[1]);
    else if (arg === "--smoke") rounds = 1;
    else if (!ids.some((id) => names(id, arg))) {
      throw new TypeError(`Cannot run "${arg}": it must be --rounds=N, --smoke or one of ${ids.join(", ")}`);
    }
  }
  const systems = SYSTEMS.filter(({ id }) => args.some((arg) => names(id, arg)));
  const parts = PARTS.filter((part) => args.includes(part));
  return { systems: systems.length > 0 ? systems : SYSTEMS, parts: parts.length > 0 ? parts : PARTS, rounds };
}
