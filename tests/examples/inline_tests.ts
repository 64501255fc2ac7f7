/** Makes a program of the manual run its tests directly, for use inside another test or on another runtime. */
export function withInlineTests(code: string): string {
  return code.replaceAll(/^Deno\.test\(/gm, "await ((_name: string, body: () => unknown) => body())(");
}
