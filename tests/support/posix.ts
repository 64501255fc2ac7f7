import process from "node:process";

/** Whether the tests run on Windows. */
export const isWindows: boolean = process.platform === "win32";

/** Registers a test that cannot run on Windows. There it is skipped, and its name says what it `needs`. */
export function posixTest(name: string, needs: string, fn: (t: Deno.TestContext) => void | Promise<void>): void {
  Deno.test({ name: isWindows ? `${name} (skipped: Windows has no ${needs})` : name, ignore: isWindows, fn });
}

/** What a test needs that takes a file away from under a store. */
export const UNLINKING = "way to delete or move a file that SQLite has open";
