/**
 * What the checks of all engines share: their shape, and a way to wait.
 * @module
 */

import type { DrivenBrowser } from "./driven_browser.ts";

/** A check that runs in each engine. It starts with one blank tab, and throws if something is wrong. */
export interface EngineCheck {
  /** What holds, as a sentence. */
  readonly name: string;
  run(browser: DrivenBrowser): Promise<void>;
}

/** The time after which a wait counts as hung. It only ends a check that has failed anyway. */
export const WAIT_MS = 60_000;
const POLL_MS = 50;

/** Repeats `attempt` until it no longer throws, and returns its result. After a minute, throws its last error. */
export async function eventually<T>(attempt: () => T | Promise<T>): Promise<T> {
  const deadline = performance.now() + WAIT_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** A temporary folder, which is removed with `stack`. */
export async function tempFolder(stack: AsyncDisposableStack): Promise<string> {
  return stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }));
}
