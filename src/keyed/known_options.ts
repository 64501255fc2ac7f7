/**
 * The valid option names of actors by key, with hints for the wrong names that users are likely to try.
 * @module
 */

import type { KnownOptions } from "../base/options/check_options.ts";

type ApiCallName = "at" | "keys" | "close" | "running" | "locate";

export const SEND_OPTION_NAMES: readonly string[] = ["timeout", "signal"];

/** The valid options of each API call, and the hints for common mistakes. */
export const KNOWN_OPTIONS: Readonly<Record<ApiCallName, KnownOptions>> = {
  at: {
    call: "at()",
    names: ["idempotencyKey"],
    instead: hintsFor(SEND_OPTION_NAMES, (name) => `{ ${name} } in each call`),
  },
  keys: { call: "keys()", names: ["prefix", "after", "limit"] },
  close: { call: "close()", names: ["timeout"] },
  running: {
    call: "running()",
    names: ["prefix", "after", "limit", ...SEND_OPTION_NAMES],
    instead: { key: "locate(kind, key)" },
  },
  locate: { call: "locate()", names: SEND_OPTION_NAMES },
};

/** Gives each of the wrong `names` its advice. */
export function hintsFor(names: readonly string[], advice: (name: string) => string): Record<string, string> {
  return Object.fromEntries(names.map((name) => [name, advice(name)]));
}
