/**
 * Turns streams and errors into values that can be compared.
 * @module
 */

/** The chunks of a stream, and `"end"` or its error. */
export interface Drained<T> {
  readonly chunks: T[];
  readonly ending: string;
}

/** A stream of `chunks`, which then ends, or fails with `error`. */
export function streamOf<T>(chunks: readonly T[], error?: Error): ReadableStream<T> {
  let index = 0;
  return new ReadableStream<T>(
    {
      pull(controller): void {
        if (index < chunks.length) controller.enqueue(chunks[index++]!);
        else if (error === undefined) controller.close();
        else controller.error(error);
      },
    },
    { highWaterMark: 0 },
  );
}

/** Reads a stream to its end or its error. */
export async function drain<T>(stream: ReadableStream<T>): Promise<Drained<T>> {
  const chunks: T[] = [];
  try {
    for await (const chunk of stream) chunks.push(chunk);
    return { chunks, ending: "end" };
  } catch (error) {
    return { chunks, ending: `${error}` };
  }
}

/** The error of a call that must fail. */
export async function errorOf(call: Promise<unknown>): Promise<Error> {
  return await call.then(() => Promise.reject(new Error("The call did not fail")), (error) => error);
}

/** Returns `"done"`, or the name of the error with its outcome, if it has one. */
export async function outcomeOf(call: () => unknown): Promise<string> {
  try {
    await call();
    return "done";
  } catch (error) {
    const { name, outcome } = error as Error & { outcome?: string };
    return outcome === undefined ? name : `${name}, ${outcome}`;
  }
}

/** The texts "0", "1" and so on. */
export function numerals(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${index}`);
}
