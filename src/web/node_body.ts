/**
 * The body of a request of `node:http`, whether or not a body parser has read it before the gateway.
 * @module
 */

import { type ClientFailure, failed, refusal } from "./failure.ts";
import { parseJson } from "./frames.ts";
import type { NodeRequest } from "./node.ts";

/** Streams a request body, rebuilding it from `parsed` if middleware consumed it. Fails if that is impossible. */
export function bodyOf(incoming: NodeRequest, parsed: unknown): ReadableStream<Uint8Array> {
  // Parsers give `{}` or the like for an empty body, so the stream itself must say whether there was one.
  const wasRead = incoming.readableDidRead ||
    (incoming.readableEnded && Number(incoming.headers["content-length"]) > 0);
  const chunks = wasRead ? undefined : incoming[Symbol.asyncIterator]();
  // Omit `cancel`, which would destroy the connection before an error response is sent.
  return new ReadableStream({
    async pull(out) {
      if (chunks === undefined) {
        out.enqueue(bytesOf(parsed, incoming));
        return out.close();
      }
      const { done, value } = await chunks.next();
      if (done) out.close();
      else out.enqueue(value);
    },
  });
}

function bytesOf(parsed: unknown, { headers }: NodeRequest): Uint8Array {
  if (parsed === undefined) {
    throw lost("the gateway was not given it: pass it to request() as the third argument");
  }
  if (parsed instanceof Uint8Array) return parsed;
  if (typeof parsed === "string" && !/json/i.test(`${headers["content-type"]}`)) return utf8(parsed);
  const length = headers["content-encoding"] === undefined ? Number(headers["content-length"]) : NaN;
  const written = JSON.stringify(parsed, refuseInfinity);
  // The parsers of Express 4 leave `{}` for a body that they skip, and other middleware may then have read it.
  if (written === "{}" && length !== written.length) {
    throw lost(
      "the gateway was given an empty object, which does not match its Content-Length: " +
        "mount the gateway before the middleware that reads the body",
    );
  }
  const json = utf8(written);
  if (typeof parsed !== "string") return json;
  // The string is either raw JSON from a text parser or a parsed JSON string. The body's length tells which.
  const text = utf8(parsed);
  if (text.length === length) return text;
  if (json.length === length || (json.length < length && parseJson(parsed) === undefined)) return json;
  throw lost("it is unclear whether its text was parsed: mount the gateway before the body parser");
}

/** `JSON.parse` reads `1e999` as `Infinity`, which would become `null`. */
function refuseInfinity(_: string, value: unknown): unknown {
  if (typeof value !== "number" || Number.isFinite(value)) return value;
  throw refusal(400, "Cannot accept the value: it has a number that is too large");
}

function lost(problem: string): ClientFailure {
  return failed(`The body of the request was read already, and ${problem}`);
}

function utf8(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
