/** Replaces the runtime's user agent, such as `"Deno/2.9.6"`, until the result is disposed of. */
export function pretend(userAgent: string): Disposable {
  Object.defineProperty(navigator, "userAgent", { value: userAgent, configurable: true });
  return { [Symbol.dispose]: () => void Reflect.deleteProperty(navigator, "userAgent") };
}
