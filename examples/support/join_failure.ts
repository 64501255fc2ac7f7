/**
 * Lets the example nodes report a failed join without a stack trace.
 *
 * @module
 */

import { CinemaError } from "@cinema/cinema";
import { oneLine } from "./one_line.ts";

/** Prints one line and exits if the port is in use, or a seed is malformed or refuses the node. Throws other errors. */
export function exitOnJoinFailure(error: unknown): never {
  if (!(error instanceof CinemaError || error instanceof TypeError)) throw error;
  console.error(oneLine(error.message));
  Deno.exit(1);
}
