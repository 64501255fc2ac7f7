import type { Trouble } from "./fleet.ts";

/** The hosts of a setup have all started by then. */
const FIRST_STARTS_MS = 1_000;

/** Whether a trouble is only the start of a host with which the history begins. */
export function isFirstStart({ kind, from }: Trouble): boolean {
  return kind === "start" && from < FIRST_STARTS_MS;
}
