/**
 * Keeps the log of the failures that tests cause on purpose out of the output of `deno test`. It sets no logger, so
 * that tests can still check what reaches the console, by replacing these methods in their turn.
 *
 * @module
 */

for (const level of ["info", "warn", "error"] as const) console[level] = () => {};
