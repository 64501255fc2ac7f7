/** Registers a test without any permissions, which shows that it does no I/O. */
export function test(name: string, fn: () => void | Promise<void>): void {
  Deno.test({ name, permissions: "none", fn });
}
