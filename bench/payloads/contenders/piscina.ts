// A Piscina pool of one thread, whose task is this file's default export.

import { createRequire } from "node:module";
import type { Call } from "../contender.ts";

export default function echo({ value }: { value: unknown }): unknown {
  return value;
}

export function connect(): Call {
  const { Piscina } = createRequire(import.meta.url)("piscina");
  const pool = new Piscina({ filename: import.meta.url, minThreads: 1, maxThreads: 1 });
  return (_, value) => pool.run({ value });
}
