import process from "node:process";

/** Whether the tests run on Windows. */
export const isWindows: boolean = process.platform === "win32";

/** Registers a test that cannot run on Windows. There it is skipped, and its name says what it `needs`. */
export function posixTest(name: string, needs: string, fn: (t: Deno.TestContext) => void | Promise<void>): void {
  Deno.test({ name: isWindows ? `${name} (skipped: Windows has no ${needs})` : name, ignore: isWindows, fn });
}

/** The `needs` text of `posixTest` for a test that deletes or moves the file of an open store. */
export const UNLINKING = "way to delete or move a file that SQLite has open";
