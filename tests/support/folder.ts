// Temporary folders for tests.

import { isWindows } from "./posix.ts";

/** Runs a test in a folder that is removed afterwards. */
export async function inFolder<T>(act: (folder: string) => Promise<T>): Promise<T> {
  // Permissions must name the real path, and on macOS the temporary folder is behind a link.
  const folder = await Deno.realPath(await Deno.makeTempDir({ prefix: "cinema-" }));
  try {
    // Tests put the path into source text, where a backslash would begin an escape.
    return await act(folder.replaceAll("\\", "/"));
  } finally {
    await remove(folder);
  }
}

/** Removes a folder. Retries on Windows, where a terminated thread's open files briefly prevent deletion. */
async function remove(folder: string): Promise<void> {
  for (let triesLeft = isWindows ? 100 : 0;; triesLeft--) {
    try {
      return await Deno.remove(folder, { recursive: true });
    } catch (error) {
      if (triesLeft === 0) throw error;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}
