/**
 * A slow stand-in for a language model. Put the client of a real one in its place.
 *
 * @module
 */

import type { Clock } from "@cinema/cinema";

/** Yields the tokens of an answer, and throws the signal's reason once that aborts. */
export type Model = (prompt: string, signal: AbortSignal) => AsyncIterable<string>;

/** Answers with 30 tokens in 6 s. */
export function fakeModel(clock: Clock): Model {
  return async function* (prompt, signal) {
    const words = `You asked "${prompt.slice(0, 40)}", and I am thinking about it.`.split(" ");
    for (let count = 0; count < 30; count++) {
      await new Promise<void>((resolve) => clock.schedule(200, resolve));
      signal.throwIfAborted();
      yield `${words[count % words.length]} `;
    }
  };
}
