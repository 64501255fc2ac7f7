/**
 * Reads the body of a request, within a size and a time.
 * @module
 */

import { ignore } from "../spi.ts";
import type { Door } from "./door.ts";
import { ClientFailure, refusal } from "./failure.ts";
import { WAIT_MS } from "./limits.ts";

/** Counts the bytes while it reads them, because a body may have no `Content-Length`. */
export async function readBody({ body, headers }: Request, door: Door, bytesMax: number): Promise<string> {
  const tooLarge = () => refusal(413, `The body must have at most ${bytesMax} bytes`);
  if (Number(headers.get("content-length")) > bytesMax) throw tooLarge();
  if (body === null) return "";
  const reader = body.getReader();
  const read = async () => {
    const decoder = new TextDecoder("utf-8", { fatal: true });
    let [text, bytes] = ["", 0];
    for (let chunk; (chunk = (await reader.read()).value) !== undefined;) {
      if ((bytes += chunk.length) > bytesMax) return undefined;
      text += decoder.decode(chunk, { stream: true });
    }
    return text + decoder.decode();
  };
  const text = await door.within(WAIT_MS, read())
    .catch((error) => {
      // An adapter may know why. A body that is too slow is the client's fault.
      const isExplained = error instanceof ClientFailure && !error.failure.isTransient;
      throw isExplained ? error : refusal(400, "The body is incomplete, or is not UTF-8");
    })
    .finally(() => void reader.cancel().catch(ignore("The body has failed, which is answered")));
  if (text === undefined) throw tooLarge();
  return text;
}
