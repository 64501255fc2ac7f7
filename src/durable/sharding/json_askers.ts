/**
 * What in-memory entities answer to those who read only JSON: nodes of earlier releases, and clients of a gateway.
 * @module
 */

import { textOfValue } from "../../values/encode.ts";
import { asReportedJson } from "../../values/fallbacks.ts";
import { findTag, hasJsonForm } from "../../values/find_tag.ts";
import { jsonWithoutRequests } from "../../values/requests.ts";
import type { PeerResponse } from "./peer_response.ts";

/** An internal option of `send`: the reply is for a client that reads only JSON. */
export const READS_JSON: unique symbol = Symbol("reads JSON");

/**
 * The response as `JSON.stringify` writes it, which such askers have always received: a `Date` is text. A reply whose
 * contents would be lost that way, such as a `Map`, stays as it is. The asker cannot read that, and its ask fails.
 */
export function asJsonResponse(response: PeerResponse): PeerResponse {
  try {
    const text = textOfValue(response, { fallback: asReportedJson });
    const isLost = response.kind === "reply" && findTag(text, hasJsonForm) !== undefined;
    if (isLost) return response;
    // Only the object of its class can stand for a whole rejection.
    const of = response.kind === "rejection" && response.of ? { of: { ...response.of, whole: undefined } } : {};
    return JSON.parse(jsonWithoutRequests({ ...response, ...of })!);
  } catch {
    // The codec between nodes refuses it too, and says why.
    return response;
  }
}
