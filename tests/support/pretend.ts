// Lets a test pretend to run on another runtime, until it disposes of the result.

function replace(object: object, name: string, value: unknown): Disposable {
  const original = Object.getOwnPropertyDescriptor(object, name);
  Object.defineProperty(object, name, { value, configurable: true });
  return {
    [Symbol.dispose](): void {
      if (original === undefined) Reflect.deleteProperty(object, name);
      else Object.defineProperty(object, name, original);
    },
  };
}

export function pretendUserAgent(userAgent: string): Disposable {
  return replace(navigator, "userAgent", userAgent);
}

export function pretendDeno(version: string): Disposable {
  return replace(Deno, "version", { ...Deno.version, deno: version });
}
