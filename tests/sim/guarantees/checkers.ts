import type { Checker } from "./runner/checker.ts";

/** All checkers. The gate, the slow suite and the table of guarantees find them here. */
export const CHECKERS: readonly Checker[] = [];
