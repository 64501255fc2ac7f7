/**
 * Lets the example servers report a port in use without a stack trace.
 *
 * @module
 */

/**
 * Exits with a hint if `port`, the example's first argument, is in use. Call this before opening the store, because the
 * port's owner may be another run of the example, on the same store.
 */
export function exitIfPortInUse(port: number): void {
  try {
    Deno.listen({ hostname: "127.0.0.1", port }).close();
  } catch (error) {
    if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    const hint = "Stop the program that has it, or pass another port as the first argument";
    console.error(`Cannot listen on 127.0.0.1:${port}: the port is in use. ${hint}`);
    Deno.exit(1);
  }
}
