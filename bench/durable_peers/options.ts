/**
 * The command line of the comparison.
 *
 * @module
 */

import { type System, SYSTEMS } from "./systems.ts";

const PARTS = [
  "changes",
  "rooms",
  "workflows",
  "restart",
  "memory",
  "distance",
  "jobs",
  "backlog",
  "waits",
  "sizes",
  "requests",
] as const;
/** The parts for systems that can run as a fleet of workers. */
const FLEET_PARTS: Options["parts"] = ["waits", "sizes", "requests"];
/** The parts that have no systems of their own. */
const COMMON_PARTS = PARTS.filter((part) => !SYSTEMS.some((system) => ownPartsOf(system).includes(part)));

/** What to measure. */
export interface Options {
  readonly systems: readonly System[];
  readonly parts: readonly typeof PARTS[number][];
  /** Undefined for three, or as many of them as fit into ten minutes. */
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
  const parts = namedOrAll(PARTS, (part) => args.includes(part));
  const systems = namedOrAll(SYSTEMS, ({ id }) => args.some((arg) => names(id, arg)))
    .filter((system) => partsOf(system).some((part) => parts.includes(part)));
  if (systems.length === 0) throw new TypeError(`Cannot run ${parts.join(", ")} on the systems that are named`);
  return { systems, parts, rounds };
}

function partsOf(system: System): Options["parts"] {
  return system.only === undefined ? COMMON_PARTS : ownPartsOf(system);
}

function ownPartsOf({ only, fleet, backlog }: System): Options["parts"] {
  return [...only ? [only] : [], ...backlog ? ["backlog" as const] : [], ...fleet ? FLEET_PARTS : []];
}

function namedOrAll<T>(all: readonly T[], isNamed: (one: T) => boolean): readonly T[] {
  return all.some(isNamed) ? all.filter(isNamed) : all;
}
