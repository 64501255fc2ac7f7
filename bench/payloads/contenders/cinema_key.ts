// Cinema with a key, in place of TLS.

import type { Call, Setup } from "../contender.ts";
import * as cinema from "./cinema.ts";

const key = "0123456789abcdef".repeat(4);

export function serve(setup: Setup): Promise<number> {
  return cinema.serve(setup, { key });
}

export function connect(setup: Setup): Promise<Call> {
  return cinema.connect(setup, { key });
}
