/**
 * The streams of the platform.
 * @module
 */

const platform = globalThis as { process?: { getBuiltinModule(name: string): unknown } };

/** Where `ReadableStream` is found: Jest's jsdom environment hides the global. */
export function webStreams(): Pick<typeof globalThis, "ReadableStream"> {
  if (typeof ReadableStream === "function") return globalThis;
  return platform.process!.getBuiltinModule("node:stream/web") as typeof globalThis;
}

/** Whether streams count the size of a chunk exactly. Cloudflare's round it down, and lose a chunk of size 0. */
export function countsSizes(): boolean {
  let room: number | null | undefined;
  const start = (controller: ReadableStreamDefaultController): void => {
    controller.enqueue(0);
    room = controller.desiredSize;
  };
  new (webStreams().ReadableStream)({ start }, { highWaterMark: 1, size: () => 0.5 });
  return room === 0.5;
}
