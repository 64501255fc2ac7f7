// Forces garbage collections on Deno, Node.js and Bun.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const { Bun, setTimeout } = globalThis as typeof globalThis & { Bun?: { gc(isSynchronous: boolean): void } };
if (Bun === undefined) setFlagsFromString("--expose-gc");

/** Runs a full collection. */
export const collect: () => void = Bun === undefined ? runInNewContext("gc") : () => Bun.gc(true);

/** Runs a full collection in a new macrotask, because a `WeakRef` keeps its target until the current one ends. */
export async function collectLater(): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, 0));
  collect();
}

/** How many of the objects survive garbage collection. */
export async function leftOf(refs: readonly WeakRef<object>[]): Promise<number> {
  const left = () => refs.filter((ref) => ref.deref() !== undefined).length;
  for (let round = 0; round < 20 && left() > 0; round++) {
    await new Promise((resolve) => setTimeout(resolve, 10));
    collect();
  }
  return left();
}
