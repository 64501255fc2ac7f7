/**
 * Lets the demos and the tests kill a process in the same way on every operating system.
 *
 * @module
 */

/**
 * Ends a process at once, as `kill -9` does, and resolves when it is gone. Returns false if it had ended already.
 * Use that result, and not the `signal` of the status, which is always `null` on Windows.
 */
export async function kill(child: Deno.ChildProcess): Promise<boolean> {
  try {
    child.kill("SIGKILL");
    return true;
  } catch {
    return false;
  } finally {
    await child.status;
  }
}
